import type { KafkaClient } from '../../../client/kafka-client.ts'
import { requireKeyIndex } from '../../../client/keys.ts'
import { Producer } from '../../../client/producer.ts'
import { recordBytes } from '../../../records/build.ts'
import { expectedOffsetHeader } from '../../../records/expected-offset.ts'
import type { InputRecord } from '../../../services/input/input-records.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { SenderOptions } from './sender.ts'

/** This limit only bounds memory. The broker's `max.message.bytes` is usually far lower. */
const MAX_BYTES = 64 * 1024 * 1024

/**
 * Stores records of one key in one batch, if the key's last record has this offset. Resolves to
 * their number and the offset of the last.
 */
export async function sendExpecting(
  client: KafkaClient,
  { topic, partition, codec, onHeld }: SenderOptions,
  expectedOffset: number,
  batches: AsyncIterable<Iterable<InputRecord>> | Iterable<Iterable<InputRecord>>,
  complete: (record: InputRecord) => InputRecord,
): Promise<{ readonly count: number; readonly offset: number }> {
  await requireKeyIndex(client, topic)
  const header = expectedOffsetHeader(expectedOffset)
  const records: InputRecord[] = []
  let sizeBytes = 0
  const add = (record: InputRecord) => {
    const { key, line, headers = [] } = record
    if (key === null || !key.equals(records[0]?.key ?? key)) {
      const fault = key === null ? 'has no key' : 'has another key'
      throw new ToolFailure(`line ${line} ${fault}; --expected-offset is for records of one key`)
    }
    sizeBytes += recordBytes(record, 0, 0)
    if (sizeBytes > MAX_BYTES) {
      throw new ToolFailure('with --expected-offset, the records must fit into one batch')
    }
    // An expected offset that the input record carries is from its earlier append, so it is
    // dropped.
    const own = headers.filter((each) => each.key !== header.key)
    records.push({ ...record, headers: records.length === 0 ? [...own, header] : own })
  }
  for await (const batch of batches) for (const record of batch) add(complete(record))
  if (records.length === 0) throw new ToolFailure('the input has no record')
  const whole = { batchBytes: Infinity, bufferBytes: Infinity, splitsBatches: false }
  const producer = new Producer(client, { codec, onHeld, createsTopics: false, ...whole })
  const stored = { count: records.length, offset: expectedOffset }
  const all = records.map((record) => ({ ...record, topic, partition }))
  const { delivery } = await producer.sendAll(all, ({ offset }) => {
    stored.offset = offset
  })
  await delivery
  return stored
}
