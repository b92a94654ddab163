import { isShared } from '../model/filters.ts'
import { isReasonOf, malformedError, protocolError, Reason, Violation } from '../model/reasons.ts'
import type { Subscription } from '../model/sessions.ts'
import { isFilter, MAX_SLASHES } from '../model/topics.ts'
import { checkTopicName, messageOf, qosOf } from './decode-message.ts'
import type { FieldReader } from './field-reader.ts'
import {
  type Acknowledgement,
  type ClientPacket,
  type Disconnect,
  type Publish,
  type Subscribe,
  Type,
  type Unsubscribe,
  type Version,
} from './packets.ts'
import { NO_PROPERTIES, readProperties } from './properties.ts'

const MAX_FILTERS_PER_PACKET = 10_000

const DUP = 0x08
const PINGREQ = { type: 'pingreq' } as const

/** Reads a packet that follows CONNECT. `first` is its first byte. Throws `Violation`. */
export function readPacket(
  first: number,
  reader: FieldReader,
  version: Version,
  isBridge: boolean,
): ClientPacket {
  const type = first >> 4
  if (type === Type.publish) return readPublish(first, reader, version)
  checkFlags(first, version)
  switch (type) {
    case Type.puback:
      return readAcknowledgement('puback', reader, version)
    case Type.pubrec:
      return readAcknowledgement('pubrec', reader, version)
    case Type.pubrel:
      return readAcknowledgement('pubrel', reader, version)
    case Type.pubcomp:
      return readAcknowledgement('pubcomp', reader, version)
    case Type.subscribe:
      return readSubscribe(reader, version, isBridge)
    case Type.unsubscribe:
      return readUnsubscribe(reader, version)
    case Type.pingreq:
      return PINGREQ
    case Type.disconnect:
      return readDisconnect(reader, version)
    case Type.connect:
      throw protocolError('a connection has only one CONNECT')
    case Type.auth:
      throw protocolError('AUTH needs an Authentication Method in CONNECT')
    case 0:
      throw malformedError('there is no packet type 0')
    default:
      throw protocolError(`only servers send packets of type ${type}`)
  }
}

function checkFlags(first: number, version: Version): void {
  const type = first >> 4
  const isAnswered = type === Type.pubrel || type === Type.subscribe || type === Type.unsubscribe
  // In MQTT 3.1, these three packets have the flag DUP when they are repeated.
  const flags = first & (isAnswered && version === 3 ? 0x07 : 0x0f)
  if (flags !== (isAnswered ? 2 : 0))
    throw malformedError('the reserved flags of a packet are wrong')
}

function readPublish(first: number, reader: FieldReader, version: Version): Publish {
  const qos = qosOf((first >> 1) & 3)
  if (qos === 0 && first & DUP) throw malformedError('a PUBLISH with QoS 0 has the flag DUP')
  const topic = reader.text()
  const packetId = qos === 0 ? 0 : reader.packetId()
  const properties = version === 5 ? readProperties(reader, 'publish') : NO_PROPERTIES
  const { topicAlias } = properties
  if (topic !== '' || topicAlias === undefined) checkTopicName(topic)
  if (properties.subscriptionId !== undefined) {
    throw protocolError("a client's PUBLISH has a Subscription Identifier")
  }
  const message = messageOf(topic, reader.rest(), qos, (first & 1) !== 0, properties)
  return { type: 'publish', message, packetId, topicAlias }
}

function readAcknowledgement(
  type: Acknowledgement['type'],
  reader: FieldReader,
  version: Version,
): Acknowledgement {
  const packetId = reader.packetId()
  if (version < 5 || reader.left === 0) return { type, packetId, reason: Reason.success }
  const reason = readReason(type, reader)
  if (reader.left > 0) readProperties(reader, 'acknowledgement')
  return { type, packetId, reason }
}

function readDisconnect(reader: FieldReader, version: Version): Disconnect {
  const hasMore = () => version === 5 && reader.left > 0
  const reason = hasMore() ? readReason('disconnect', reader) : Reason.success
  const properties = hasMore() ? readProperties(reader, 'disconnect') : NO_PROPERTIES
  return { type: 'disconnect', reason, expirySeconds: properties.sessionExpiry }
}

function readReason(type: Acknowledgement['type'] | 'disconnect', reader: FieldReader): number {
  const reason = reader.byte()
  if (isReasonOf(type, reason)) return reason
  throw protocolError(`${type.toUpperCase()} has no reason code ${reason}`)
}

/** Reads a SUBSCRIBE. A bridge gets No Local and Retain As Published, or messages would loop. */
function readSubscribe(reader: FieldReader, version: Version, isBridge: boolean): Subscribe {
  const packetId = reader.packetId()
  const id = version === 5 ? readProperties(reader, 'subscribe').subscriptionId : undefined
  const subscriptions = readFilters(reader, (filter): Subscription => {
    const options = reader.byte()
    if (options & (version === 5 ? 0xc0 : 0xfc)) {
      throw malformedError('reserved bits of the subscription options are set')
    }
    const retainHandling = options >> 4
    if (retainHandling !== 0 && retainHandling !== 1 && retainHandling !== 2) {
      throw protocolError('there is no Retain Handling 3')
    }
    const isOfGroup = isShared(filter)
    const noLocal = (options & 0x04) !== 0 || (isBridge && !isOfGroup)
    if (noLocal && isOfGroup) throw protocolError('a shared subscription cannot have No Local')
    const retainAsPublished = (options & 0x08) !== 0 || isBridge
    return { filter, qos: qosOf(options & 3), noLocal, retainAsPublished, retainHandling, id }
  })
  return { type: 'subscribe', packetId, subscriptions }
}

function readUnsubscribe(reader: FieldReader, version: Version): Unsubscribe {
  const packetId = reader.packetId()
  if (version === 5) readProperties(reader, 'unsubscribe')
  return { type: 'unsubscribe', packetId, filters: readFilters(reader, (filter) => filter) }
}

function readFilters<Entry>(reader: FieldReader, readRest: (filter: string) => Entry): Entry[] {
  if (reader.left === 0) throw protocolError('the packet has no topic filter')
  const entries: Entry[] = []
  while (reader.left > 0) {
    const filter = reader.text()
    if (!isFilter(filter)) {
      const text = `topic filter ${entries.length + 1} of the packet is malformed, or has more than ${MAX_SLASHES} slashes`
      throw new Violation(Reason.topicFilterInvalid, text)
    }
    if (entries.push(readRest(filter)) > MAX_FILTERS_PER_PACKET) {
      const text = `a packet may have ${MAX_FILTERS_PER_PACKET} topic filters`
      throw new Violation(Reason.quotaExceeded, text)
    }
  }
  return entries
}
