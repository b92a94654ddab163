/** Chooses the folder of a record below that of its topic. */
import { JsonNumber } from '../../../base/json/exact-json.ts'
import type { Clock } from '../../../env/env.ts'
import { javaText } from '../converters/java-text.ts'
import { DAY_MS, localTime } from '../data/local-time.ts'
import { memberOf, millisecondsIn } from '../data/members.ts'
import type { SinkRecord } from '../data/record.ts'
import type { Data } from '../data/schema.ts'
import { civilDate, dayAndTime } from '../data/times.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import { isInsideFolder } from './paths.ts'
import { partitionFieldsOf } from './settings.ts'

export interface Partitioner {
  /** True if records return to earlier folders, so that the files in those stay open. */
  readonly interleaves?: boolean
  /** Returns the time by which `rotate.interval.ms` judges a record. Throws `DataError`. */
  timeOf(record: SinkRecord): number
  folderOf(record: SinkRecord, timeMs: number): string
}

export const PARTITIONERS = ['Default', 'TimeBased', 'Daily', 'Hourly', 'Field'].map(
  (name) => `io.confluent.connect.storage.partitioner.${name}Partitioner`,
)

const DAILY = "'year'=YYYY/'month'=MM/'day'=dd"
const FIXED = new Map([
  ['DailyPartitioner', { format: DAILY, durationMs: DAY_MS }],
  ['HourlyPartitioner', { format: `${DAILY}/'hour'=HH`, durationMs: DAY_MS / 24 }],
])
const TOKENS = /'([^']*)'|([A-Za-z])\2*|[^A-Za-z']+|'/g
const FIELDS = /^(YYYY|yyyy|MM?|dd?|HH?|mm?|ss?)$/
/** The first and the last millisecond of the years 1 to 9999. */
const [MIN_MS, MAX_MS] = [-62_135_596_800_000, 253_402_300_799_999]
/** Characters that would leave the folder or mislead a reader. Hive escapes them too. */
const TO_ESCAPE = /[/\\%=?\p{Cc}]/gu
/** Most file systems limit a name to this length. */
const MAX_NAME_BYTES = 255

export function partitionerOf(config: Config, clock: Clock): Partitioner {
  const fields = partitionFieldsOf(config).map(fieldFolder)
  if (fields.length > 0) {
    return {
      interleaves: true,
      timeOf: ({ timestampMs }) => timestampMs,
      folderOf: ({ value }) => fields.map((folderOf) => folderOf(value)).join('/'),
    }
  }
  const name = config['partitioner.class']?.split('.').at(-1) ?? 'DefaultPartitioner'
  const { format, durationMs } = FIXED.get(name) ?? {
    format: config['path.format'] ?? '',
    durationMs: Number(config['partition.duration.ms']),
  }
  const write = name === 'DefaultPartitioner' ? undefined : parsePathFormat(format)
  if (write === undefined) {
    return {
      timeOf: ({ timestampMs }) => timestampMs,
      folderOf: ({ origin }) => `partition=${origin.partition}`,
    }
  }
  const local = localTime(config['timezone'] ?? 'UTC')
  let last = { startMs: Number.NaN, folder: '' }
  return {
    timeOf: extractorOf(config, clock),
    folderOf(_record, timeMs) {
      if (!(timeMs >= MIN_MS && timeMs <= MAX_MS)) {
        throw new DataError(`the time ${timeMs} is not in the years 1 to 9999, as milliseconds`)
      }
      const startMs = Math.floor(local(timeMs) / durationMs) * durationMs
      if (startMs !== last.startMs) last = { startMs, folder: write(startMs) }
      return last.folder
    },
  }
}

/** Compiles a Joda-Time pattern of numeric fields. Other or unsafe patterns give undefined. */
export function parsePathFormat(format: string): ((localMs: number) => string) | undefined {
  const tokens = [...format.matchAll(TOKENS)]
  const isKnown = tokens.every(([text, , letter]) => (letter ? FIELDS.test(text) : text !== "'"))
  const write = (localMs: number) => {
    const [days, time] = dayAndTime(localMs, 3)
    const { year, month, day } = civilDate(days)
    const [H, m, s] = [time / 3_600_000, (time / 60_000) % 60, (time / 1_000) % 60]
    const fields: Record<string, number> = { Y: year, y: year, M: month, d: day, H, m, s }
    const texts = tokens.map(([text, literal, letter]) =>
      letter
        ? String(Math.floor(fields[letter] ?? 0)).padStart(text.length, '0')
        : (literal ?? text),
    )
    return texts.join('')
  }
  return isKnown && tokens.length > 0 && isInsideFolder(write(0)) ? write : undefined
}

function extractorOf(config: Config, clock: Clock): Partitioner['timeOf'] {
  const { 'timestamp.extractor': extractor, 'timestamp.field': field = 'timestamp' } = config
  if (extractor === 'Record') return ({ timestampMs }) => timestampMs
  if (extractor !== 'RecordField') return () => clock.now()
  const path = field.split('.')
  return ({ value }) => {
    const data = memberAt(value, path)
    const timeMs = data && millisecondsIn(data)
    if (timeMs !== undefined) return timeMs
    throw new DataError(
      `timestamp.field names ${JSON.stringify(field)}, in which the value has no timestamp, no milliseconds and no text such as 2024-12-31T23:59:59Z`,
    )
  }
}

/** Returns a function that gives a record's value its folder name, `field=value`. */
function fieldFolder(field: string): (value: Data) => string {
  const path = field.split('.')
  const refusal = (why: string) =>
    new DataError(`partition.field.name names ${JSON.stringify(field)}, which ${why}`)
  return (value) => {
    const data = memberAt(value, path)
    if (data === undefined && value.schema !== null) throw refusal('the schema of the value lacks')
    const found = data?.value ?? null
    if (typeof found === 'object' && found !== null && !(found instanceof JsonNumber)) {
      throw refusal('is no string, number or boolean')
    }
    const text = (data && javaText(data)) ?? 'null'
    const name = Buffer.from(`${field}=${text.replace(TO_ESCAPE, encodeURIComponent)}`)
    if (name.length <= MAX_NAME_BYTES) return name.toString()
    throw refusal(`would give its folder a name of more than ${MAX_NAME_BYTES} bytes`)
  }
}

function memberAt(value: Data, path: readonly string[]): Data | undefined {
  return path.reduce<Data | undefined>((outer, name) => outer && memberOf(outer, name), value)
}
