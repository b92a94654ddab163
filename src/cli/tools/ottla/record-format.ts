import type { ReceivedRecord } from '../../../client/received-records.ts'
import { dateAt } from '../../../env/node/date-at.ts'

/** Formats a record. `record` may be decoded, so hex and Base64 are printed from `exact`. */
export type Printer = (record: ReceivedRecord, exact: ReceivedRecord) => Buffer

const PART = /(%[tkvsh]\{(?:hex|base64)\}|%d\{ms\}|%[tpokvhdsTKVH%]|\\[ntr\\]|\\x[\da-fA-F]{2})/

/**
 * Returns a printer for each part of a format like those of kcat and rpk, or one for rpk's JSON. Data
 * from records passes through `guarded`, but the format's own text does not: it may have colours.
 */
export function partPrinters(format: string, guarded: (printer: Printer) => Printer): Printer[] {
  if (format === 'rpk' || format === 'rpk-compact') {
    const indent = format === 'rpk' ? 2 : 0
    return [guarded(text((record) => `${JSON.stringify(asInRpk(record), null, indent)}\n`))]
  }
  return format.split(PART).flatMap((part, at) => {
    if (at % 2 === 0) return part === '' ? [] : constant(Buffer.from(part))
    return part.startsWith('%') ? guarded(fieldOf(part)) : fieldOf(part)
  })
}

/** Reports whether a format has `%T`, which is the timestamp in kcat. */
export const hasTopicLength = (format: string) => format.split(PART).includes('%T')

function fieldOf(part: string): Printer {
  const [plain, encoding] = part.split(/[{}]/)
  const field = FIELDS.get(part) ?? FIELDS.get(plain ?? '')
  if (field === undefined) return constant(Buffer.from(part.slice('\\x'.length), 'hex'))
  if (encoding !== 'hex' && encoding !== 'base64') return field
  if (plain === '%h') return text((record) => headersOf(record, encoding))
  return (_, exact) => Buffer.from(field(exact, exact).toString(encoding))
}

function headersOf({ headers }: ReceivedRecord, encoding: BufferEncoding): string {
  return headers.map(({ key, value }) => `${key}=${value?.toString(encoding) ?? ''}`).join(',')
}

/** Returns a record in the form of rpk's JSON, which leaves out empty fields. */
function asInRpk({ topic, key, value, headers, timestampMs, partition, offset }: ReceivedRecord) {
  const list = headers.map((header) => ({ key: header.key, value: header.value?.toString() ?? '' }))
  return {
    topic,
    key: key?.toString() || undefined,
    value: value?.toString() || undefined,
    headers: list.length > 0 ? list : undefined,
    timestamp: timestampMs,
    partition,
    offset,
  }
}

function constant(bytes: Buffer): Printer {
  return () => bytes
}

function text(of: (record: ReceivedRecord) => string | number): Printer {
  return (record) => Buffer.from(String(of(record)))
}

const NOTHING = Buffer.alloc(0)

const FIELDS: ReadonlyMap<string, Printer> = new Map<string, Printer>([
  ['%t', text(({ topic }) => topic)],
  ['%p', text(({ partition }) => partition)],
  ['%o', text(({ offset }) => offset)],
  ['%k', ({ key }) => key ?? NOTHING],
  ['%v', ({ value }) => value ?? NOTHING],
  ['%s', ({ value }) => value ?? NOTHING],
  ['%h', text((record) => headersOf(record, 'utf8'))],
  ['%d', text(({ timestampMs }) => dateAt(timestampMs).toISOString())],
  ['%d{ms}', text(({ timestampMs }) => timestampMs)],
  ['%T', text(({ topic }) => topic.length)],
  ['%K', text(({ key }) => key?.length ?? 0)],
  ['%V', text(({ value }) => value?.length ?? 0)],
  ['%H', text(({ headers }) => headers.length)],
  ['%%', constant(Buffer.from('%'))],
  ['\\n', constant(Buffer.from('\n'))],
  ['\\r', constant(Buffer.from('\r'))],
  ['\\t', constant(Buffer.from('\t'))],
  ['\\\\', constant(Buffer.from('\\'))],
])
