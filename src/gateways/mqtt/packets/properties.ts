import { malformedError, protocolError, Reason, Violation } from '../model/reasons.ts'
import type { UserProperty } from '../model/sessions.ts'
import type { FieldReader } from './field-reader.ts'

export const Property = {
  payloadFormat: 0x01,
  messageExpiry: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionId: 0x0b,
  sessionExpiry: 0x11,
  assignedClientId: 0x12,
  serverKeepAlive: 0x13,
  authenticationMethod: 0x15,
  authenticationData: 0x16,
  requestProblemInformation: 0x17,
  willDelay: 0x18,
  requestResponseInformation: 0x19,
  serverReference: 0x1c,
  reasonString: 0x1f,
  receiveMaximum: 0x21,
  topicAliasMaximum: 0x22,
  topicAlias: 0x23,
  userProperty: 0x26,
  maxPacketSize: 0x27,
} as const

/** User properties are limited, because each becomes a header of the record. */
const MAX_USER_PROPERTIES = 1_000

const flag = (reader: FieldReader): 0 | 1 => {
  const value = reader.byte()
  if (value === 0 || value === 1) return value
  throw protocolError(`a property that is 0 or 1 has the value ${value}`)
}
const notZero = (value: number, name: string) => {
  if (value === 0) throw protocolError(`${name} is 0`)
  return value
}
const twoBytes = (reader: FieldReader) => reader.twoBytes()
const fourBytes = (reader: FieldReader) => reader.fourBytes()
const text = (reader: FieldReader) => reader.text()
const binary = (reader: FieldReader) => reader.binary()

/** The readers of the properties that a client may send at most once in a packet. */
const READERS = {
  payloadFormat: flag,
  messageExpiry: fourBytes,
  contentType: text,
  responseTopic: text,
  correlationData: binary,
  subscriptionId: (reader) => notZero(reader.variableInteger(), 'the Subscription Identifier'),
  sessionExpiry: fourBytes,
  authenticationMethod: text,
  authenticationData: binary,
  requestProblemInformation: flag,
  willDelay: fourBytes,
  requestResponseInformation: flag,
  serverReference: text,
  reasonString: text,
  receiveMaximum: (reader) => notZero(reader.twoBytes(), 'Receive Maximum'),
  topicAliasMaximum: twoBytes,
  topicAlias: twoBytes,
  maxPacketSize: (reader) => notZero(reader.fourBytes(), 'Maximum Packet Size'),
} satisfies { [Name in keyof typeof Property]?: (reader: FieldReader) => unknown }

type Name = keyof typeof READERS
export type Properties = { [Each in Name]?: ReturnType<(typeof READERS)[Each]> } & {
  userProperties?: UserProperty[]
}

const byId = (...names: Name[]): ReadonlyMap<number, Name> =>
  new Map(names.map((name) => [Property[name], name]))
const OF_MESSAGES = [
  'payloadFormat',
  'messageExpiry',
  'contentType',
  'responseTopic',
  'correlationData',
] as const

/** The properties that each packet may have, besides user properties. */
const ALLOWED = {
  connect: byId(
    'sessionExpiry',
    'authenticationMethod',
    'authenticationData',
    'requestProblemInformation',
    'requestResponseInformation',
    'receiveMaximum',
    'topicAliasMaximum',
    'maxPacketSize',
  ),
  will: byId('willDelay', ...OF_MESSAGES),
  publish: byId('topicAlias', 'subscriptionId', ...OF_MESSAGES),
  acknowledgement: byId('reasonString'),
  subscribe: byId('subscriptionId'),
  unsubscribe: byId(),
  disconnect: byId('sessionExpiry', 'reasonString', 'serverReference'),
}

export const NO_PROPERTIES: Readonly<Properties> = {}

/** Reads the length and the properties that follow it. */
export function readProperties(
  packet: FieldReader,
  place: keyof typeof ALLOWED,
): Readonly<Properties> {
  const length = packet.variableInteger()
  if (length === 0) return NO_PROPERTIES
  const reader = packet.part(length)
  const properties: Properties = {}
  const byName: { [Each in Name]?: unknown } = properties
  while (reader.left > 0) {
    const id = reader.variableInteger()
    if (id === Property.userProperty) {
      properties.userProperties ??= []
      if (properties.userProperties.push([reader.text(), reader.text()]) > MAX_USER_PROPERTIES) {
        const text = `a packet may have ${MAX_USER_PROPERTIES} user properties`
        throw new Violation(Reason.quotaExceeded, text)
      }
      continue
    }
    const name = ALLOWED[place].get(id)
    if (name === undefined) throw malformedError(`property ${id} is not allowed in this packet`)
    if (byName[name] !== undefined) throw protocolError(`property ${id} is repeated`)
    byName[name] = READERS[name](reader)
  }
  return properties
}
