import type { KafkaClient } from '../../client/kafka-client.ts'
import { asOutage } from '../../client/partial-reads.ts'
import { describeUnreadable, type ReceivedRecord } from '../../client/received-records.ts'
import { HttpError } from '../../http/http-error.ts'
import { offsetsIn } from '../analysis/strata.ts'
import { decodersIn } from './decoders.ts'
import { decodeRecords, type ToJson } from './decoding.ts'
import { recordData } from './fields.ts'
import { cursorAt, rangesFrom, startIn } from './ranges.ts'
import { type OfTopic, PAGE_RECORDS, type RecordData, type RecordsData } from './record-data.ts'
import { isEmpty, readPage } from './record-pages.ts'
import { recordsAt } from './record-scan.ts'
import { selectionOf } from './record-search.ts'
import { authorize, type ConsoleRequest, chargeReading, decodingFor, numberIn } from './request.ts'
import { ofShownTopic } from './same-topic.ts'
import { allChosen, readableRanges } from './topics.ts'
import { findUncommitted } from './transactions.ts'

const BACKWARDS: ReadonlySet<string> = new Set(['newest', 'before', 'since'])

export async function pageOfRecords(request: ConsoleRequest): Promise<OfTopic<RecordsData>> {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  const toJson = decodingFor(request, name)
  const data = await ofShownTopic(request, () =>
    recordsData(client, name, query, toJson).catch((error: unknown) => {
      asOutage(error)
      // A leader was lost while the page was read. A second attempt names its partitions in `gaps`.
      return recordsData(client, name, query, toJson)
    }),
  )
  const bytes = data.records.reduce((sum, { value }) => sum + (value?.bytes ?? 0), 0)
  chargeReading(request, bytes)
  return { ...data, gaps: [...data.gaps, ...request.gaps] }
}

export async function oneRecord(request: ConsoleRequest): Promise<OfTopic<RecordData> | undefined> {
  const { topicId, ...record } = await recordIn(request)
  const toJson = decodingFor(request, request.name)
  const [data] = await shown(request.client, [record], request.query, toJson)
  return data && { ...data, topicId }
}

/** Reads the record that the path names on behalf of the visitor, and none of a later topic. */
export async function recordIn(request: ConsoleRequest): Promise<OfTopic<ReceivedRecord>> {
  const { client, user, name: topic, parameters } = request
  authorize(user, 'READ', 'TOPIC', topic)
  const [partition, offset] = [numberIn(parameters['partition']), numberIn(parameters['offset'])]
  const record = await ofShownTopic(request, async () => {
    await allChosen(client, topic, String(partition))
    const [found] = await recordsAt(client, [{ topic, partition, offset }])
    if (found?.offset === offset) return found
    throw new HttpError(404, `partition ${partition} of ${topic} has no record at offset ${offset}`)
  })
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
  const { ranges: whole, gap } = await readableRanges(client, topic, query.get('partition'))
  if (gap !== undefined && whole.length === 0) throw new HttpError(503, gap)
  const start = startIn(query)
  const direction = BACKWARDS.has(start.from) ? 'newest first' : 'oldest first'
  const ranges = await rangesFrom(client, topic, whole, start)
  const select = selectionOf(query, toJson, client.world.clock)
  const page = await readPage(client, { topic, ranges, direction, limit: PAGE_RECORDS, select })
  return {
    records: await shown(client, page.records, query, toJson),
    unreadable: page.unreadable.slice(0, PAGE_RECORDS).map(describeUnreadable),
    gaps: gap === undefined ? [] : [`Some records were not read: ${gap}.`],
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
  query: URLSearchParams,
  toJson: ToJson,
): Promise<RecordData[]> {
  const transactions = await findUncommitted(client, records)
  return (await decodeRecords(records, decodersIn(query), toJson)).map((decoded) => {
    const transaction = transactions.get(decoded.record)
    const data = recordData(decoded)
    return transaction === undefined ? data : { ...data, transaction }
  })
}
