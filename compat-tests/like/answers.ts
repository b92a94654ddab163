// What of a response is compared, and how two sequences of answers differ.
import { ErrorCode } from '#protocol'
import { baseOffsetOf, hasHeader, magicOf, sizeOf } from '../../src/records/batch.ts'

export interface Answer {
  readonly api: string
  readonly version: number
  /** What is special about the request. */
  readonly note: string
  readonly request: string
  /** The names of the errors, or `closed` for a closed connection. */
  readonly errors: string
  /** The values that matter, by their paths. */
  readonly fields: Readonly<Record<string, string>>
}

export interface Difference {
  readonly kind: 'only Kafka refuses' | 'only Ottla refuses' | 'other errors' | 'other fields'
  /** The same for all differences of one cause, as far as that shows. */
  readonly summary: string
  /** The requests that led to it. */
  readonly story: string
}

/** Fields that depend on the address, the time or the wording of a broker. */
const IGNORED =
  /^(host|port|clusterId|clientHost|throttleTimeMs|.*[eE]rrorMessage|documentation|sessionId|finalizedFeaturesEpoch)$/
/** Values that a broker chooses, of which only the presence is compared. */
const CHOSEN =
  /^(producerId|memberId|leader|topicId|timestamp|logAppendTimeMs|lastTimestamp|transactionStartTimeMs)$/

const ERROR_NAMES = new Map<number, string>(
  Object.entries(ErrorCode).map(([name, code]) => [code, name]),
)

export function errorsIn(value: unknown): number[] {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return []
  return Object.entries(value).flatMap(([key, part]) =>
    /errorCode$/i.test(key) && part !== 0 ? [Number(part)] : errorsIn(part),
  )
}

export function answerOf(exchange: {
  name: string
  version: number
  note: string
  request: unknown
  response: unknown
}): Answer {
  const { name: api, version, note, request, response } = exchange
  const names = new Set(errorsIn(response).map((code) => ERROR_NAMES.get(code) ?? String(code)))
  const shorten = (_: string, value: unknown) =>
    Object(value).type === 'Buffer' ? '…' : typeof value === 'string' ? value.slice(0, 60) : value
  return {
    api,
    version,
    note,
    request: JSON.stringify(request, shorten),
    errors: response === undefined ? 'closed' : [...names].sort().join(),
    fields: Object.fromEntries(fieldsOf(response, '', '')),
  }
}

function fieldsOf(value: unknown, key: string, path: string): [string, string][] {
  if (IGNORED.test(key)) return []
  if (CHOSEN.test(key)) return [[path, /^(-1|null|[-0A]*)$/.test(String(value)) ? 'none' : 'some']]
  if (key === 'records') return [[path, Buffer.isBuffer(value) ? offsetsIn(value) : '']]
  if (Buffer.isBuffer(value)) return [[path, value.toString('hex')]]
  if (typeof value !== 'object' || value === null) return [[path, String(value)]]
  if (!Array.isArray(value)) {
    return Object.entries(value).flatMap(([name, part]) => fieldsOf(part, name, `${path}.${name}`))
  }
  // No list has an order that clients rely on, and configs are known by their names.
  return value
    .map((element) => ({ element, text: String(fieldsOf(element, '', '')) }))
    .sort((left, right) => (left.text < right.text ? -1 : 1))
    .flatMap(({ element }, index) =>
      fieldsOf(element, '', `${path}[${key === 'configs' ? element.name : index}]`),
    )
}

/** The first offsets of the whole batches. Of older formats, only the format is compared. */
function offsetsIn(records: Buffer): string {
  if (records.length > 16 && magicOf(records, 0) < 2) return `format ${magicOf(records, 0)}`
  const offsets: number[] = []
  for (let rest = records; hasHeader(rest) && sizeOf(rest, 0) <= rest.length;) {
    offsets.push(baseOffsetOf(rest, 0))
    rest = rest.subarray(sizeOf(rest, 0))
  }
  return offsets.join()
}

/** Requests that change nothing. */
const READS = /^(Describe|List|Fetch|OffsetFetch|OffsetFor|Find|ApiVersions)|Describe$/

/** Compares up to the first difference after which the brokers may have different states. */
export function compare(kafka: readonly Answer[], ottla: readonly Answer[]) {
  const differences: Difference[] = []
  let compared = 0
  for (const [index, theirs] of kafka.entries()) {
    const ours = ottla[index]
    if (ours?.api !== theirs.api || ours.version !== theirs.version) {
      if (differences.length > 0) break
      throw new Error(`request ${index} is not the same for both brokers: ${theirs.request}`)
    }
    compared++
    const found = differenceOf(theirs, ours)
    if (found === undefined) continue
    const told = kafka
      .slice(0, index + 1)
      .filter((answer) => answer === theirs || !READS.test(answer.api))
      .map((each) => `${each.api} v${each.version} ${each.note} ${each.request} ${each.errors}`)
    differences.push({ ...found, story: [...told, found.detail].join('\n') })
    const isRead = READS.test(theirs.api) || theirs.request.includes('"validateOnly":true')
    if (!isRead && found.kind.startsWith('only')) break
  }
  return { differences, compared }
}

function differenceOf(theirs: Answer, ours: Answer) {
  const paths = [...new Set([...Object.keys(theirs.fields), ...Object.keys(ours.fields)])]
  // The other fields of a refusal mean nothing to clients.
  const differing = paths
    .filter((path) => theirs.errors === '' || /errorCode$/i.test(path))
    .filter((path) => theirs.fields[path] !== ours.fields[path])
  const detail = differing
    .slice(0, 8)
    .map((path) => `${path}: Kafka ${theirs.fields[path]}, Ottla ${ours.fields[path]}`)
    .join('\n')
  const what = `${theirs.api}${theirs.note && ` (${theirs.note})`}`
  if (theirs.errors !== ours.errors) {
    const kind: Difference['kind'] =
      ours.errors === ''
        ? 'only Kafka refuses'
        : theirs.errors === ''
          ? 'only Ottla refuses'
          : 'other errors'
    const summary = `${what}: Kafka ${theirs.errors || 'NONE'}, Ottla ${ours.errors || 'NONE'}`
    return { kind, summary, detail }
  }
  if (differing.length === 0) return undefined
  const names = new Set(differing.map((path) => path.replace(/.*\./, '')))
  return { kind: 'other fields' as const, summary: `${what}: ${[...names].sort().join()}`, detail }
}
