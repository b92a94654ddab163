import { getOrMake } from '../../base/get-or-make.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { type Decoded, recordToJson } from '../../client/record-json.ts'
import { pause } from '../../env/pause.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { HttpError } from '../../http/http-error.ts'
import { CSV_HEAD, csvRow } from './csv.ts'
import type { ExportSize } from './data.ts'
import { decodedAll } from './fields.ts'
import { committedRanges, offsetsIn } from './ranges.ts'
import type { OffsetRange } from './record-pages.ts'
import { recordsAt, scan } from './record-scan.ts'
import { type Selection, selectionOf } from './record-search.ts'
import { authorize, type ConsoleRequest, Download, decodingFor, quotaOf } from './request.ts'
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

/** Of the offsets that an export reads, so that it is refused at once and never cut short. */
const MAX_OFFSETS = 10_000_000
const MAX_EXPORTS = 8
const MAX_EXPORTS_OF_ONE = 2
const PART_CHARACTERS = 256 * 1024
const MIN_PAUSE_MS = 100

/** Who has an export in progress, by console. */
const running = new WeakMap<object, string[]>()

/** Refuses as the export would, which a browser does not explain when it downloads a file. */
export async function exportSize(request: ConsoleRequest): Promise<ExportSize> {
  const { ranges } = await planOf(request)
  return { offsets: offsetsIn(ranges) }
}

/**
 * Streams the committed records that a page with this query would show, as `format`: the oldest
 * first, and one partition after the other.
 */
export async function exportRecords(request: ConsoleRequest): Promise<Download> {
  const ending = request.query.get('format') ?? 'jsonl'
  const format = FORMATS.get(ending)
  if (format === undefined) throw new HttpError(400, `the format is jsonl or csv, not "${ending}"`)
  const { ranges, select } = await planOf(request)
  const askers = mustHaveRoom(request)
  askers.push(request.asker)
  request.onClose(() => askers.splice(askers.indexOf(request.asker), 1))
  const headers = {
    'content-type': format.type,
    'content-disposition': `attachment; filename="${request.name}.${ending}"`,
  }
  return new Download({ status: 200, headers, body: partsOf(request, ranges, select, format) })
}

async function planOf(request: ConsoleRequest) {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  mustHaveRoom(request)
  const select = selectionOf(query, decodingFor(request, name), client.world.clock)
  const ranges = await committedRanges(client, name, query)
  if (offsetsIn(ranges) > MAX_OFFSETS) {
    const limit = `an export reads at most ${MAX_OFFSETS.toLocaleString('en')} records`
    throw new HttpError(400, `${limit}; choose a later start or a partition, or use ottla consume`)
  }
  // The cluster may refuse, which must happen before the response has begun.
  const [{ partition, start } = { partition: 0, start: 0 }] = ranges.filter(
    (each) => each.start < each.end,
  )
  await recordsAt(client, offsetsIn(ranges) > 0 ? [{ topic: name, partition, offset: start }] : [])
  return { ranges, select }
}

function mustHaveRoom({ decoder, asker }: ConsoleRequest): string[] {
  const askers = getOrMake(running, decoder, (): string[] => [])
  const own = askers.filter((each) => each === asker)
  if (askers.length < MAX_EXPORTS && own.length < MAX_EXPORTS_OF_ONE) return askers
  const limit = `${MAX_EXPORTS} exports run at a time, ${MAX_EXPORTS_OF_ONE} for each visitor`
  throw new HttpError(429, `at most ${limit}; try again when one has ended`)
}

async function* partsOf(
  request: ConsoleRequest,
  ranges: readonly OffsetRange[],
  select: Selection,
  { head, line }: Format,
): AsyncGenerator<string> {
  const { client, user, name } = request
  const { clock } = client.world
  const toJson = decodingFor(request, name)
  let hasLeft = false
  request.onClose(() => {
    hasLeft = true
  })
  let part = head
  try {
    for await (const { records } of scan(client, name, ranges)) {
      authorize(user, 'READ', 'TOPIC', name)
      for (let quota = quotaOf(request); !hasLeft && quota?.fetched(sizeOf(records)) === false; ) {
        await pause(clock, Math.max(MIN_PAUSE_MS, Math.min(quota.throttleMs, 1_000)))
        quota = quotaOf(request)
      }
      if (hasLeft) return
      const selected = await select(records)
      const decoded = await decodedAll(selected, toJson)
      const budget = new TimeBudget(clock)
      for (const record of selected) {
        part += line(record, decoded.get(record))
        if (budget.isOver()) await budget.pause()
        if (part.length < PART_CHARACTERS) continue
        yield part
        part = ''
      }
    }
  } catch (error) {
    // The console closes its client when it stops.
    if (!hasLeft) throw error
  }
  yield part
}
