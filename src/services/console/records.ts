import type { KafkaClient } from '../../client/kafka-client.ts'
import { describeUnreadable, type ReceivedRecord } from '../../client/received-records.ts'
import { HttpError } from '../../http/http-error.ts'
import { offsetsIn } from '../analysis/strata.ts'
import type { RecordData, RecordsData } from './data.ts'
import { recordData, type ToJson } from './fields.ts'
import { cursorAt, rangesFrom, startIn, wholeRanges } from './ranges.ts'
import { isEmpty, readPage } from './record-pages.ts'
import { recordsAt } from './record-scan.ts'
import { selectionOf } from './record-search.ts'
import { authorize, type ConsoleRequest, chargeReading, decodingFor, numberIn } from './request.ts'
import { chosenPartitions } from './topics.ts'
import { findUncommitted } from './transactions.ts'

const PAGE = 50
/**
 * Limits the fields that one page decodes. A record may have thousands of headers with a schema.
 */
const MAX_DECODED = 500
const BACKWARDS: ReadonlySet<string> = new Set(['newest', 'before', 'since'])

export async function pageOfRecords(request: ConsoleRequest): Promise<RecordsData> {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  const data = await recordsData(client, name, query, decodingFor(request, name))
  const bytes = data.records.reduce((sum, { value }) => sum + (value?.bytes ?? 0), 0)
  chargeReading(request, bytes)
  return data
}

export async function oneRecord(request: ConsoleRequest): Promise<RecordData | undefined> {
  const toJson = decodingFor(request, request.name)
  const [data] = await shown(request.client, [await recordIn(request)], toJson)
  return data
}

/** Reads the record that the path names, on behalf of the visitor. */
export async function recordIn(request: ConsoleRequest): Promise<ReceivedRecord> {
  const { client, user, name: topic, parameters } = request
  authorize(user, 'READ', 'TOPIC', topic)
  const [partition, offset] = [numberIn(parameters['partition']), numberIn(parameters['offset'])]
  await chosenPartitions(client, topic, String(partition))
  const [record] = await recordsAt(client, [{ topic, partition, offset }])
  if (record?.offset !== offset) {
    throw new HttpError(404, `partition ${partition} of ${topic} has no record at offset ${offset}`)
  }
  chargeReading(request, record.value?.length ?? 0)
  return record
}

/**
 * Returns a page of records of a topic. Parameters of the query, besides those of `selectionOf`:
 *
 * - `from`: `newest` (the default), `oldest`, `offset:N` or `time:MS`; or `before:CURSOR` or
 *   `after:CURSOR` to go on; or `since:CURSOR` for new records, the newest first.
 * - `partition`: only this one.
 */
export async function recordsData(
  client: KafkaClient,
  topic: string,
  query: URLSearchParams,
  toJson: ToJson,
): Promise<RecordsData> {
  const { led } = await chosenPartitions(client, topic, query.get('partition'))
  const whole = await wholeRanges(client, led)
  const start = startIn(query)
  const direction = BACKWARDS.has(start.from) ? 'newest first' : 'oldest first'
  const ranges = await rangesFrom(client, topic, whole, start)
  const select = selectionOf(query, toJson, client.world.clock)
  const page = await readPage(client, { topic, ranges, direction, limit: PAGE, select })
  return {
    records: await shown(client, page.records, toJson),
    unreadable: page.unreadable.slice(0, PAGE).map(describeUnreadable),
    position: cursorAt(page.rest, direction === 'newest first' ? 'end' : 'start', start.given),
    isComplete: page.rest.every(isEmpty),
    scanned: page.scanned,
    left: offsetsIn(page.rest),
    end: cursorAt(whole, 'end', start.given),
  }
}

export async function shown(
  client: KafkaClient,
  records: readonly ReceivedRecord[],
  toJson: ToJson,
): Promise<RecordData[]> {
  const transactions = await findUncommitted(client, records)
  let left = MAX_DECODED
  const limited: ToJson = async (bytes) => (left-- > 0 ? toJson(bytes) : undefined)
  return Promise.all(
    records.map(async (record) => {
      const transaction = transactions.get(record)
      const data = await recordData(record, limited)
      return transaction === undefined ? data : { ...data, transaction }
    }),
  )
}
