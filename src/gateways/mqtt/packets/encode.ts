import { isFailure, isReasonOf, type REASONS_OF, Reason } from '../model/reasons.ts'
import { FieldWriter, sizeOfText, withLength } from './field-writer.ts'
import { type Acknowledgement, type Recipient, Type } from './packets.ts'
import { Property } from './properties.ts'

export const PINGRESP = Buffer.from([Type.pingresp << 4, 0])

const MAX_TEXT_LENGTH = 512

/** What a client of version 5 is told when it is let in. */
export interface ConnackProperties {
  readonly isSessionPresent: boolean
  readonly receiveMaximum: number
  readonly maxPacketBytes: number
  readonly topicAliasMaximum: number
  /** The next three are set only if they differ from what the client has sent. */
  readonly assignedClientId: string | undefined
  readonly expirySeconds: number | undefined
  readonly keepAliveSeconds: number | undefined
}

export function encodeConnack({ version }: Recipient, connack: ConnackProperties): Buffer {
  const { assignedClientId, expirySeconds, keepAliveSeconds } = connack
  const first = Type.connack << 4
  // MQTT 3.1 has no flag Session Present.
  const flags = connack.isSessionPresent && version > 3 ? 1 : 0
  if (version < 5) return Buffer.from([first, 2, flags, Reason.success])
  const propertyBytes =
    11 +
    (assignedClientId === undefined ? 0 : 1 + sizeOfText(assignedClientId)) +
    (expirySeconds === undefined ? 0 : 5) +
    (keepAliveSeconds === undefined ? 0 : 3)
  const writer = new FieldWriter(first, 2 + withLength(propertyBytes))
  writer.byte(flags).byte(Reason.success).variableInteger(propertyBytes)
  writer.byte(Property.receiveMaximum).twoBytes(connack.receiveMaximum)
  writer.byte(Property.maxPacketSize).fourBytes(connack.maxPacketBytes)
  writer.byte(Property.topicAliasMaximum).twoBytes(connack.topicAliasMaximum)
  if (assignedClientId !== undefined) writer.byte(Property.assignedClientId).text(assignedClientId)
  if (expirySeconds !== undefined) writer.byte(Property.sessionExpiry).fourBytes(expirySeconds)
  if (keepAliveSeconds !== undefined) {
    writer.byte(Property.serverKeepAlive).twoBytes(keepAliveSeconds)
  }
  return writer.bytes
}

/** Maps reasons to CONNACK's return codes before MQTT 5. Other reasons get no CONNACK. */
const RETURN_CODES: ReadonlyMap<number, number> = new Map([
  [Reason.unsupportedProtocolVersion, 1],
  [Reason.clientIdentifierNotValid, 2],
  [Reason.unspecifiedError, 3],
  [Reason.implementationSpecificError, 3],
  [Reason.serverUnavailable, 3],
  [Reason.serverBusy, 3],
  [Reason.quotaExceeded, 3],
  [Reason.badUserNameOrPassword, 4],
  [Reason.notAuthorized, 5],
])

/** Returns the CONNACK of a refusal, if the client's version has one for it. */
export function encodeRefusal(to: Recipient, reason: number, text: string): Buffer | undefined {
  const first = Type.connack << 4
  const code = isReasonOf('connack', reason) ? reason : Reason.serverUnavailable
  if (to.version === 5) return explained(to, first, [0, code], text)
  const returnCode = RETURN_CODES.get(code)
  return returnCode === undefined ? undefined : Buffer.from([first, 2, 0, returnCode])
}

/** Returns undefined before version 5, where a server only closes the connection. */
export function encodeDisconnect(to: Recipient, reason: number, text: string): Buffer | undefined {
  if (to.version < 5) return undefined
  return explained(to, Type.disconnect << 4, [allowed('disconnect', reason)], text)
}

/** Encodes PUBACK, PUBREC, PUBREL or PUBCOMP. The reason is left out before MQTT 5. */
export function encodeAcknowledgement(
  to: Recipient,
  type: Acknowledgement['type'],
  packetId: number,
  reason: number,
  text?: string,
): Buffer {
  const first = (Type[type] << 4) | (type === 'pubrel' ? 2 : 0)
  if (reason === Reason.success || to.version < 5) {
    return new FieldWriter(first, 2).twoBytes(packetId).bytes
  }
  const fields = [packetId >> 8, packetId, allowed(type, reason)]
  return explained(to, first, fields, to.wantsProblemInformation ? text : undefined)
}

export function encodeSuback(
  to: Recipient,
  type: 'suback' | 'unsuback',
  packetId: number,
  reasons: readonly number[],
): Buffer {
  const first = Type[type] << 4
  const id = [packetId >> 8, packetId]
  if (to.version === 5) {
    const codes = reasons.map((reason) => allowed(type, reason))
    return packetOf(first, [...id, 0, ...codes])
  }
  if (type === 'unsuback') return packetOf(first, id)
  const codes = reasons.map((reason) => (isFailure(reason) ? Reason.unspecifiedError : reason))
  return packetOf(first, [...id, ...codes])
}

function allowed(packet: keyof typeof REASONS_OF, reason: number): number {
  return isReasonOf(packet, reason) ? reason : Reason.unspecifiedError
}

function packetOf(first: number, bytes: readonly number[]): Buffer {
  return new FieldWriter(first, bytes.length).raw(Buffer.from(bytes)).bytes
}

/** Returns a packet of these fields, with `text` as its Reason String if there is room for it. */
function explained(to: Recipient, first: number, fields: number[], text: string | undefined) {
  if (text !== undefined) {
    const printable = text.slice(0, MAX_TEXT_LENGTH).replace(/\p{C}/gu, ' ')
    const propertyBytes = 1 + sizeOfText(printable)
    const writer = new FieldWriter(first, fields.length + withLength(propertyBytes))
    writer.raw(Buffer.from(fields)).variableInteger(propertyBytes)
    writer.byte(Property.reasonString).text(printable)
    if (writer.bytes.length <= to.maxPacketBytes) return writer.bytes
  }
  return packetOf(first, [...fields, 0])
}
