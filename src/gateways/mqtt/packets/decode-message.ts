import { malformedError, protocolError, Reason, Violation } from '../model/reasons.ts'
import type { Message, QoS } from '../model/sessions.ts'
import { isTopicName, MAX_SLASHES } from '../model/topics.ts'
import type { Properties } from './properties.ts'

export function qosOf(bits: number): QoS {
  if (bits === 0 || bits === 1 || bits === 2) return bits
  throw malformedError('there is no QoS 3')
}

export function checkTopicName(topic: string): void {
  if (isTopicName(topic)) return
  if (topic === '') throw protocolError('the topic name is empty')
  const text = `a topic name has a wildcard, a control character or more than ${MAX_SLASHES} slashes`
  throw new Violation(Reason.topicNameInvalid, text)
}

export function messageOf(
  topic: string,
  payload: Buffer,
  qos: QoS,
  retain: boolean,
  properties: Readonly<Properties>,
): Message {
  const { responseTopic } = properties
  if (responseTopic !== undefined && !isTopicName(responseTopic)) {
    throw protocolError('the Response Topic is not a topic name')
  }
  return {
    topic,
    payload,
    qos,
    retain,
    payloadFormat: properties.payloadFormat,
    expirySeconds: properties.messageExpiry,
    contentType: properties.contentType,
    responseTopic,
    correlationData: properties.correlationData,
    userProperties: properties.userProperties,
  }
}
