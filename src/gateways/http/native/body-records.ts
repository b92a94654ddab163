import { endsStep, type Steps } from '../../../base/steps.ts'
import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { keyInSteps } from '../../../services/input/key-field.ts'
import { recordInSteps } from '../../../services/input/record-json.ts'
import { beginsLikeJson, mediaTypeOf, utf8InSteps } from '../media-type.ts'
import { binaryEvent, isBinaryEvent, opaqueEvent, structuredEvent } from './cloud-events.ts'
import { type BodyRecord, type BodyRecords, type JsonReading, jsonRecords } from './json-body.ts'
import type { Format, RecordOptions } from './record-options.ts'

const JSON_LINES = /^(application|text)\/(x-)?(ndjson|jsonl|json-?lines)$/
const JSON_TYPE = /[/+]json$/
/** The content types that curl and many libraries send when the user has set none. */
const UNSAID: ReadonlySet<string> = new Set(['', 'application/x-www-form-urlencoded'])
const AS_VALUE = 'without format=records, the object becomes the value'

/** Finds the records in a body, by its content type and the options. Throws `HttpError`. */
export function* recordsOfBody(
  request: HttpRequest,
  body: Buffer,
  options: RecordOptions,
): Steps<BodyRecords> {
  const { name, charset } = mediaTypeOf(request.header('content-type'))
  const isStructured = name.startsWith('application/cloudevents')
  if (options.format === undefined && (isStructured || isBinaryEvent(request))) {
    checkOptionsOfEvents(options)
    if (!isStructured) return single(binaryEvent(request, body))
    if (/^application\/cloudevents(-batch)?\+json$/.test(name)) {
      return yield* recordsOfText(body, charset, { splitsArray: true, recordOf: structuredEvent })
    }
    if (!name.includes('-batch')) return single(opaqueEvent(request, body))
    throw new HttpError(415, 'a batch of CloudEvents must be application/cloudevents-batch+json')
  }
  const format = options.format ?? formatOf(name, body, options)
  if (format === 'binary') return single({ key: null, value: body })
  const reading = { splitsArray: format !== 'jsonl', recordOf: readerOf(format, options) }
  return yield* recordsOfText(body, charset, reading)
}

function single(record: BodyRecord): BodyRecords {
  return { records: [record], placeOf: () => 'the body' }
}

function* recordsOfText(
  body: Buffer,
  charset: string | undefined,
  reading: JsonReading,
): Steps<BodyRecords> {
  if (body[0] === 0x1f && body[1] === 0x8b) {
    throw new HttpError(400, 'the body is compressed; send it with Content-Encoding: gzip')
  }
  return yield* jsonRecords(yield* utf8InSteps(body, charset), reading)
}

function checkOptionsOfEvents({ keyField, valueSchema }: RecordOptions): void {
  if (keyField === undefined && valueSchema === undefined) return
  const option = keyField === undefined ? 'schema' : 'key-field'
  throw new HttpError(400, `${option} cannot be used with CloudEvents`)
}

function formatOf(type: string, body: Buffer, options: RecordOptions): Format {
  if (body.length === 0 && options.hasTombstones) return 'binary'
  if (JSON_TYPE.test(type)) return 'json'
  if (JSON_LINES.test(type)) return 'jsonl'
  if (type === 'multipart/form-data') {
    throw new HttpError(415, 'send the file itself as the body, as with curl --data-binary @FILE')
  }
  if (options.keyField !== undefined || options.valueSchema !== undefined) return 'json'
  if (!UNSAID.has(type)) return 'binary'
  // An empty body is refused as JSON: it is more often a mistake than a value.
  return body.length === 0 || beginsLikeJson(body) ? 'json' : 'binary'
}

function readerOf(format: Format, { keyField }: RecordOptions): JsonReading['recordOf'] {
  if (format === 'records') return (json) => recordInSteps(json, AS_VALUE)
  if (keyField === undefined) return undefined
  return function* (json, value) {
    const { key, keyJson } = yield* keyInSteps(json, keyField)
    return { key, value, keyJson }
  }
}

/** The approximate memory overhead of a header. */
const HEADER_BYTES = 32

/** Applies the query's options to all records. Throws `HttpError` if they add over `maxBytes`. */
export function* applyDefaults(
  records: readonly BodyRecord[],
  { key, headers, partition, repartitions, hasTombstones }: RecordOptions,
  maxBytes: number,
): Steps<readonly BodyRecord[]> {
  const addedBytes = headers.reduce(
    (sum, header) => sum + HEADER_BYTES + header.key.length + (header.value?.length ?? 0),
    key?.length ?? 0,
  )
  if (addedBytes * records.length > maxBytes) {
    const reason = `the key and the headers of the query add more than ${maxBytes} bytes to these records`
    throw new HttpError(413, reason)
  }
  const all: BodyRecord[] = []
  for (const [index, record] of records.entries()) {
    all.push({
      key: record.key ?? key,
      value: hasTombstones && record.value?.length === 0 ? null : record.value,
      headers: record.headers === undefined ? headers : [...record.headers, ...headers],
      partition: (repartitions ? undefined : record.partition) ?? partition,
      isCopy: !repartitions && record.partition !== undefined && record.isCopy === true,
      keyJson: record.key === null ? undefined : record.keyJson,
      ...(record.timestampMs === undefined ? {} : { timestampMs: record.timestampMs }),
    })
    if (endsStep(index)) yield
  }
  return all
}
