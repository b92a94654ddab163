import type { KafkaClient } from '../../client/kafka-client.ts'
import { KeyReader } from '../../client/keys.ts'
import { HttpError } from '../../http/http-error.ts'
import { InputError } from '../input/input-error.ts'
import { KEY_ENCODINGS, keyBytesOf } from '../input/key-encodings.ts'
import { keyAsJson } from '../input/key-field.ts'
import { promptly } from './outages.ts'
import type { KeyData, OfTopic } from './record-data.ts'
import { shown } from './records.ts'
import {
  authorize,
  type ConsoleRequest,
  chargeReading,
  decodingFor,
  encodeWithSchema,
  numberIn,
} from './request.ts'
import { ofShownTopic } from './same-topic.ts'

const PAGE = 50
const readers = new WeakMap<KafkaClient, KeyReader>()

/**
 * Returns a page of the records of a key, the newest first. Parameters of the query: `key`;
 * `encoding`, which may also be `int32`, `int64`, or `schema` for the subject `TOPIC-key`; `asOf`
 * in ms; and `before`, an offset.
 */
export async function keyHistory(request: ConsoleRequest): Promise<OfTopic<KeyData>> {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  const [asOfMs, beforeOffset] = ['asOf', 'before'].map((each) => {
    const text = query.get(each)
    return text === null ? undefined : numberIn(text)
  })
  const reader = readers.getOrInsertComputed(client, () => new KeyReader(client))
  const selection = { asOfMs, beforeOffset, maxRecords: PAGE }
  const key = await keyIn(request)
  const page = await ofShownTopic(request, () =>
    promptly(client, reader.read(name, key, selection)),
  )
  const { topicId, partition, expectedOffset, records, next } = page
  chargeReading(
    request,
    records.reduce((sum, { value }) => sum + (value?.length ?? 0), 0),
  )
  return {
    topicId,
    partition,
    expectedOffset,
    records: await shown(client, records, query, decodingFor(request, name)),
    ...(next?.beforeOffset === undefined ? {} : { before: next.beforeOffset }),
  }
}

async function keyIn(request: ConsoleRequest): Promise<Buffer> {
  const [text, given] = [request.query.get('key') ?? '', request.query.get('encoding') ?? 'text']
  if (given === 'schema') {
    return encodeWithSchema(request, 'key', { subject: `${request.name}-key` }, keyAsJson(text))
  }
  if (given === 'int32' || given === 'int64') return integerKey(text, given === 'int32' ? 32 : 64)
  const encoding = KEY_ENCODINGS.find((each) => each === given)
  if (encoding === undefined) throw new HttpError(400, `"${given}" is not an encoding of keys`)
  try {
    return keyBytesOf(text, encoding)
  } catch (error) {
    throw error instanceof InputError ? new HttpError(400, error.message) : error
  }
}

function integerKey(text: string, bits: number): Buffer {
  if (!/^-?\d{1,19}$/.test(text) || BigInt.asIntN(bits, BigInt(text)) !== BigInt(text)) {
    throw new HttpError(400, `the key is not an integer of ${bits} bits`)
  }
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(BigInt(text))
  return bytes.subarray(-bits / 8)
}
