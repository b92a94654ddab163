import { isUtf8 } from 'node:buffer'
import type { RecordToPublish } from '../../client/publisher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { timeOf } from './messages/time.ts'
import { type Message, NO_ENTRIES, NO_ITEMS } from './messages/types.ts'

type Content = Pick<Message<'PubsubMessage'>, 'data' | 'attributes' | 'orderingKey'>
type RecordPosition = Pick<ReceivedRecord, 'partition' | 'offset'>

const PARTITION_DIGITS = 6
const NO_BYTES = Buffer.alloc(0)

/**
 * Returns a message id in decimal digits, like Google's: the offset plus one, then the partition.
 */
export function messageIdOf({ partition, offset }: RecordPosition): string {
  return `${offset + 1}${String(partition).padStart(PARTITION_DIGITS, '0')}`
}

export function recordOf({ data, attributes, orderingKey }: Content): RecordToPublish {
  const key = orderingKey === '' ? null : Buffer.from(orderingKey)
  if (attributes.size === 0) return { key, value: data, headers: NO_ITEMS }
  const headers = []
  for (const [name, text] of attributes) headers.push({ key: name, value: Buffer.from(text) })
  return { key, value: data, headers }
}

/** Converts any Kafka record to a message. Of headers with the same name, the last counts. */
export function pubsubMessageOf(
  record: RecordPosition & Pick<ReceivedRecord, 'key' | 'value' | 'headers' | 'timestampMs'>,
): Message<'PubsubMessage'> {
  return {
    data: record.value ?? NO_BYTES,
    attributes: attributesOf(record),
    messageId: messageIdOf(record),
    publishTime: timeOf(Math.max(0, record.timestampMs)),
    orderingKey: textOf(record.key),
  }
}

export function attributesOf({
  headers,
}: Pick<ReceivedRecord, 'headers'>): ReadonlyMap<string, string> {
  if (headers.length === 0) return NO_ENTRIES
  const attributes = new Map<string, string>()
  for (const { key, value } of headers) attributes.set(key, textOf(value))
  return attributes
}

/** Decodes UTF-8. Other bytes become Base64, or clients would refuse the whole response. */
function textOf(bytes: Buffer | null): string {
  if (bytes === null) return ''
  const text = bytes.toString()
  return text.includes('\ufffd') && !isUtf8(bytes) ? bytes.toString('base64') : text
}
