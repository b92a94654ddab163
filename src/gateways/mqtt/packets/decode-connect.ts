import { malformedError, protocolError, Reason, Violation } from '../model/reasons.ts'
import { FOR_EVER, type Will } from '../model/sessions.ts'
import { checkTopicName, messageOf, qosOf } from './decode-message.ts'
import type { FieldReader } from './field-reader.ts'
import { type Connect, MAX_PACKET_BYTES, type Version } from './packets.ts'
import { NO_PROPERTIES, readProperties } from './properties.ts'

const RESERVED = 0x01
const CLEAN_START = 0x02
const WILL = 0x04
const WILL_QOS = 0x18
const WILL_RETAIN = 0x20
const PASSWORD = 0x40
const USER_NAME = 0x80

/** A flag in the protocol level. It is in no standard, but the bridges of mosquitto set it. */
const BRIDGE = 0x80

/** Reads the protocol's name and level, with which a CONNECT begins. */
export function readVersion(reader: FieldReader): { version: Version; isBridge: boolean } {
  const name = reader.text()
  if (name !== 'MQTT' && name !== 'MQIsdp') throw malformedError('the protocol is not MQTT')
  const level = reader.byte()
  if (name === 'MQTT' && level === 5) return { version: 5, isBridge: false }
  const version = name === 'MQTT' ? 4 : 3
  if ((level & ~BRIDGE) === version) return { version, isBridge: level !== version }
  throw new Violation(Reason.unsupportedProtocolVersion, `there is no protocol level ${level}`)
}

/** Reads the fields of a CONNECT that follow the protocol level. */
export function readConnect(reader: FieldReader, version: Version): Connect {
  const flags = reader.byte()
  if (flags & RESERVED && version > 3) throw malformedError('the reserved flag of CONNECT is set')
  if (!(flags & WILL) && flags & (WILL_QOS | WILL_RETAIN)) {
    throw malformedError('CONNECT has flags of a will, but no will')
  }
  if (version < 5 && flags & PASSWORD && !(flags & USER_NAME)) {
    throw malformedError('CONNECT has a password, but no user name')
  }
  const cleanStart = (flags & CLEAN_START) !== 0
  const keepAliveSeconds = reader.twoBytes()
  const properties = version === 5 ? readProperties(reader, 'connect') : NO_PROPERTIES
  const { authenticationMethod } = properties
  if (properties.authenticationData !== undefined && authenticationMethod === undefined) {
    throw protocolError('CONNECT has Authentication Data, but no Authentication Method')
  }
  return {
    type: 'connect',
    version,
    cleanStart,
    keepAliveSeconds,
    expirySeconds: properties.sessionExpiry ?? (version === 5 || cleanStart ? 0 : FOR_EVER),
    receiveMaximum: properties.receiveMaximum ?? 65_535,
    maxPacketBytes: properties.maxPacketSize ?? MAX_PACKET_BYTES,
    topicAliasMaximum: properties.topicAliasMaximum ?? 0,
    wantsProblemInformation: properties.requestProblemInformation !== 0,
    authenticationMethod,
    clientId: reader.text(),
    will: flags & WILL ? readWill(reader, flags, version) : undefined,
    userName: flags & USER_NAME ? reader.text() : undefined,
    password: flags & PASSWORD ? reader.binary() : undefined,
  }
}

function readWill(reader: FieldReader, flags: number, version: Version): Will {
  const qos = qosOf((flags & WILL_QOS) >> 3)
  const properties = version === 5 ? readProperties(reader, 'will') : NO_PROPERTIES
  const topic = reader.text()
  checkTopicName(topic)
  return {
    message: messageOf(topic, reader.binary(), qos, (flags & WILL_RETAIN) !== 0, properties),
    delaySeconds: properties.willDelay ?? 0,
  }
}
