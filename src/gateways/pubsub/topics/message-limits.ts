import { shortenText } from '../checks.ts'
import type { Message } from '../messages/types.ts'
import { invalid, StatusError } from '../status.ts'

const MAX_MESSAGES = 1_000
const MAX_REQUEST_BYTES = 10_000_000
const MAX_ATTRIBUTES = 100
const MAX_ATTRIBUTE_KEY_BYTES = 256
const MAX_ATTRIBUTE_VALUE_BYTES = 1_024
const MAX_ORDERING_KEY_BYTES = 1_024
/** Clients put their own attributes, such as those for tracing, below `googclient_`. */
const RESERVED_KEY = /^goog(?!client_)/i

/** Checks the messages of one Publish, and returns their size. Throws `StatusError`. */
export function checkMessages(messages: readonly Message<'PubsubMessage'>[]): number {
  const [first] = messages
  if (first === undefined) {
    throw invalid(
      'The value for message_count is too small. You passed 0 in the request, but the minimum ' +
        'value is 1.',
    )
  }
  atMost('message_count', messages.length, MAX_MESSAGES)
  const keyBytes = Buffer.byteLength(first.orderingKey)
  atMost('ordering_key', keyBytes, MAX_ORDERING_KEY_BYTES)
  let sizeBytes = keyBytes * messages.length
  for (const { data, attributes, orderingKey } of messages) {
    if (orderingKey !== first.orderingKey) {
      throw new StatusError(
        'FAILED_PRECONDITION',
        'In a single publish request, all messages must have no ordering key or they must all ' +
          'have the same ordering key.',
      )
    }
    if (data.length === 0 && attributes.size === 0 && keyBytes === 0) {
      throw invalid(
        'One or more messages in the publish request is empty. Each message must contain either ' +
          'non-empty data, or at least one attribute.',
      )
    }
    sizeBytes += data.length + (attributes.size === 0 ? 0 : checkAttributes(attributes))
  }
  atMost('request_size', sizeBytes, MAX_REQUEST_BYTES)
  return sizeBytes
}

function checkAttributes(attributes: ReadonlyMap<string, string>): number {
  atMost('attribute_count', attributes.size, MAX_ATTRIBUTES)
  let sizeBytes = 0
  for (const [key, value] of attributes) {
    if (key === '' || RESERVED_KEY.test(key)) {
      throw invalid(
        `The request contains an attribute key that is not valid (key=${shortenText(key)}). Attribute ` +
          "keys must be non-empty and must not begin with 'goog' (case-insensitive).",
      )
    }
    const keyBytes = Buffer.byteLength(key)
    const valueBytes = Buffer.byteLength(value)
    atMost('attribute_key_size', keyBytes, MAX_ATTRIBUTE_KEY_BYTES)
    atMost('attribute_value_size', valueBytes, MAX_ATTRIBUTE_VALUE_BYTES)
    sizeBytes += keyBytes + valueBytes
  }
  return sizeBytes
}

function atMost(field: string, value: number, max: number): void {
  if (value <= max) return
  throw invalid(
    `The value for ${field} is too large. You passed ${value} in the request, but the maximum ` +
      `value is ${max}.`,
  )
}
