import type { ReceivedRecord } from '../../client/received-records.ts'
import { type Decoded, recordToJson } from '../../client/record-json.ts'
import { pause } from '../../env/pause.ts'
import { HttpError } from '../../http/http-error.ts'
import { whenLoginEnds } from '../../http/listener-security.ts'
import { Slots } from '../../http/slots.ts'
import { type OffsetRange, offsetsIn } from '../analysis/strata.ts'
import { CSV_HEAD, csvRow } from './csv.ts'
import { decodersIn } from './decoders.ts'
import { decodedInTurns, exportedTexts } from './decoding.ts'
import { committedRanges } from './ranges.ts'
import type { ExportSize } from './record-data.ts'
import { isEmpty } from './record-pages.ts'
import { recordsAt, scan } from './record-scan.ts'
import { type Selection, selectionOf } from './record-search.ts'
import { authorize, type ConsoleRequest, Download, quotaOf, strictDecodingFor } from './request.ts'
import { ofShownTopic } from './same-topic.ts'
import { sizeOf } from './sending.ts'

interface Format {
  readonly type: string
  readonly head: string
  readonly line: (record: ReceivedRecord, decoded?: Decoded) => string
}

const FORMATS: ReadonlyMap<string, Format> = new Map<string, Format>([
  ['jsonl', { type: 'application/jsonl', head: '', line: (...all) => `${recordToJson(...all)}\n` }],
  ['csv', { type: 'text/csv; charset=utf-8', head: CSV_HEAD, line: csvRow }],
])

interface Plan {
  readonly ranges: readonly OffsetRange[]
  readonly select: Selection
}

/** An export is limited by offsets, which are known in advance, so that it is never cut short. */
const MAX_OFFSETS = 10_000_000
/** The records of an export are counted in advance only within these limits. */
const MAX_COUNTED_OFFSETS = 50_000
const MAX_COUNTING_MS = 1_000
const PART_CHARACTERS = 256 * 1024
const MIN_PAUSE_MS = 100
const MAX_EXPORTS = 8
const MAX_EXPORTS_OF_ONE = 2

/** Limits the exports and analyses in progress, each of which keeps a processor busy. */
export function newExportSlots(): Slots {
  return new Slots('exports and analyses', MAX_EXPORTS, MAX_EXPORTS_OF_ONE)
}

/** Checks an export in advance, since a browser does not explain why a download was refused. */
export async function exportSize(request: ConsoleRequest): Promise<ExportSize> {
  const plan = await planOf(request)
  const offsets = offsetsIn(plan.ranges)
  const isCounted = request.query.get('count') === 'true' && offsets <= MAX_COUNTED_OFFSETS
  const records = isCounted ? await countRecords(request, plan) : undefined
  return records === undefined ? { offsets } : { offsets, records }
}

/** Counts the records that an export would have. Resolves to undefined if that takes long. */
async function countRecords({ client, name }: ConsoleRequest, { ranges, select }: Plan) {
  const { clock } = client.world
  const endMs = clock.monotonicMs() + MAX_COUNTING_MS
  let count = 0
  for await (const { records } of scan(client, name, ranges)) {
    if (clock.monotonicMs() > endMs) return undefined
    count += (await select(records)).length
  }
  return count
}

/**
 * Streams the committed records that a page with this query would show, as `format`: the oldest
 * first, and one partition after the other.
 */
export async function exportRecords(request: ConsoleRequest): Promise<Download> {
  const ending = request.query.get('format') ?? 'jsonl'
  const format = FORMATS.get(ending)
  if (format === undefined) throw new HttpError(400, `the format is jsonl or csv, not "${ending}"`)
  const plan = await planOf(request)
  request.http.onClose(request.exportSlots.take(request.callerName))
  const headers = {
    'content-type': format.type,
    'content-disposition': `attachment; filename="${request.name}.${ending}"`,
  }
  return new Download({ status: 200, headers, body: partsOf(request, plan, format) })
}

async function planOf(request: ConsoleRequest): Promise<Plan> {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  request.exportSlots.mustHaveRoom(request.callerName)
  const select = selectionOf(query, strictDecodingFor(request, name), client.world.clock)
  const { ranges } = await ofShownTopic(request, async () => ({
    ranges: await committedRanges(client, name, query),
  }))
  if (offsetsIn(ranges) > MAX_OFFSETS) {
    const limit = `an export reads at most ${MAX_OFFSETS.toLocaleString('en')} records`
    throw new HttpError(400, `${limit}; choose a later start or a partition, or use ottla consume`)
  }
  // Read one record first, so that a refusal by the cluster comes before the response begins.
  const first = ranges.filter((range) => !isEmpty(range)).slice(0, 1)
  await recordsAt(
    client,
    first.map(({ partition, start }) => ({ topic: name, partition, offset: start })),
  )
  return { ranges, select }
}

async function* partsOf(
  request: ConsoleRequest,
  { ranges, select }: Plan,
  { head, line }: Format,
): AsyncGenerator<string> {
  const { client, user, name } = request
  const { clock } = client.world
  const toJson = strictDecodingFor(request, name)
  const decoders = decodersIn(request.query)
  let hasLeft = false
  request.http.onClose(() => {
    hasLeft = true
  })
  let ending: HttpError | undefined
  whenLoginEnds(user, request.http, (error) => {
    ending = error
  })
  let part = head
  let begun: number | undefined
  try {
    for await (const { records, rest, isGap } of scan(client, name, ranges)) {
      // Deleted records are an error only within a partition whose export has begun.
      if (isGap && rest.partition === begun) {
        throw new HttpError(409, `records of ${name} were deleted during its export`)
      }
      if (records.length > 0) begun = rest.partition
      if (ending !== undefined) throw ending
      authorize(user, 'READ', 'TOPIC', name)
      for (let quota = quotaOf(request); !hasLeft && quota?.fetched(sizeOf(records)) === false;) {
        await pause(clock, Math.max(MIN_PAUSE_MS, Math.min(quota.throttleMs, 1_000)))
        quota = quotaOf(request)
      }
      if (hasLeft) return
      for await (const some of decodedInTurns(await select(records), decoders, toJson, clock)) {
        for (const each of some) part += line(each.record, exportedTexts(each, decoders))
        if (part.length < PART_CHARACTERS) continue
        yield part
        part = ''
      }
    }
  } catch (error) {
    // Errors are ignored once the visitor is gone, as when the console stops and closes its client.
    if (!hasLeft) throw error
  }
  yield part
}
