import type { Delivery } from '../model/sessions.ts'
import { FieldWriter, sizeOfText, sizeOfVariableInteger, withLength } from './field-writer.ts'
import { type Recipient, Type } from './packets.ts'
import { Property } from './properties.ts'

/** From this size on, a payload is not copied into each packet: all subscribers share it. */
const APART_FROM_BYTES = 2_048

export function isSentApart(payload: Buffer): boolean {
  return payload.length >= APART_FROM_BYTES
}

/**
 * Returns a PUBLISH, without its payload if that `isSentApart`; undefined if it is too large for
 * the recipient. `topic` is empty if the alias stands for it, and `alias` is 0 for none.
 */
export function encodePublish(
  { version, maxPacketBytes }: Recipient,
  delivery: Delivery,
  topic: string,
  alias: number,
): Buffer | undefined {
  const { qos } = delivery
  const { payload } = delivery.message
  const propertyBytes = version === 5 ? sizeOfProperties(delivery, alias) : 0
  const length =
    sizeOfText(topic) +
    (qos === 0 ? 0 : 2) +
    (version === 5 ? withLength(propertyBytes) : 0) +
    payload.length
  if (1 + withLength(length) > maxPacketBytes) return undefined
  const flags = (delivery.dup ? 8 : 0) | (qos << 1) | (delivery.retain ? 1 : 0)
  const isApart = isSentApart(payload)
  const writer = new FieldWriter((Type.publish << 4) | flags, length, isApart ? payload.length : 0)
  writer.text(topic)
  if (qos > 0) writer.twoBytes(delivery.packetId)
  if (version === 5) writer.variableInteger(propertyBytes)
  if (propertyBytes > 0) writeProperties(writer, delivery, alias)
  if (!isApart) writer.raw(payload)
  return writer.bytes
}

function sizeOfProperties(delivery: Delivery, alias: number): number {
  const { payloadFormat, contentType, responseTopic, correlationData, userProperties } =
    delivery.message
  let size = alias === 0 ? 0 : 3
  if (payloadFormat !== undefined) size += 2
  if (delivery.expirySeconds !== undefined) size += 5
  if (contentType !== undefined) size += 1 + sizeOfText(contentType)
  if (responseTopic !== undefined) size += 1 + sizeOfText(responseTopic)
  if (correlationData !== undefined) size += 3 + correlationData.length
  for (const id of delivery.subscriptionIds) size += 1 + sizeOfVariableInteger(id)
  if (userProperties === undefined) return size
  for (const [name, value] of userProperties) size += 1 + sizeOfText(name) + sizeOfText(value)
  return size
}

function writeProperties(writer: FieldWriter, delivery: Delivery, alias: number): void {
  const { expirySeconds } = delivery
  const { payloadFormat, contentType, responseTopic, correlationData, userProperties } =
    delivery.message
  if (alias !== 0) writer.byte(Property.topicAlias).twoBytes(alias)
  if (payloadFormat !== undefined) writer.byte(Property.payloadFormat).byte(payloadFormat)
  if (expirySeconds !== undefined) writer.byte(Property.messageExpiry).fourBytes(expirySeconds)
  if (contentType !== undefined) writer.byte(Property.contentType).text(contentType)
  if (responseTopic !== undefined) writer.byte(Property.responseTopic).text(responseTopic)
  if (correlationData !== undefined) writer.byte(Property.correlationData).binary(correlationData)
  for (const id of delivery.subscriptionIds) {
    writer.byte(Property.subscriptionId).variableInteger(id)
  }
  if (userProperties === undefined) return
  for (const [name, value] of userProperties) {
    writer.byte(Property.userProperty).text(name).text(value)
  }
}
