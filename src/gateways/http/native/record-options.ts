import { didYouMean } from '../../../base/nearest.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { RecordToBuild } from '../../../records/build.ts'
import { shown } from '../../../services/input/input-error.ts'

export const FORMATS = ['json', 'jsonl', 'records', 'binary'] as const
export type Format = (typeof FORMATS)[number]

/** The options of the query, named as those of `ottla produce`, with their descriptions. */
export const OPTIONS = {
  format:
    'How to read the body, whatever its content type. `json`: each value, or each element of an array, is the value of a record. `jsonl`: the same, but an array is one value. `records`: each JSON object is a whole record. `binary`: the body is one value.',
  key: 'The key of all records that have none.',
  'key-field': 'The field of each JSON value that is its key, such as `id` or `customer.id`.',
  partition: 'The partition of all records that name none. Default: chosen by the key.',
  repartition: 'With `format=records`: ignore the partitions that the records name.',
  header: '`NAME=VALUE`: a header of all records. Repeatable.',
  'expected-offset':
    'Store the records of a key only if its last record has this offset, or with -1 if it has none; all of them or none.',
  tombstones: 'Store empty values as null.',
  schema: 'Encode values with the latest schema of this subject.',
  message: 'The Protobuf message of values. Default: the first.',
  'key-schema': 'Like `schema`, for keys.',
  'key-message': 'Like `message`, for keys.',
} as const

export interface SchemaChoice {
  readonly subject: string
  readonly messageName: string | undefined
}

export interface RecordOptions {
  readonly format: Format | undefined
  readonly key: Buffer | null
  readonly keyField: string | undefined
  readonly partition: number | undefined
  readonly repartitions: boolean
  readonly headers: NonNullable<RecordToBuild['headers']>
  readonly hasTombstones: boolean
  readonly keySchema: SchemaChoice | undefined
  readonly valueSchema: SchemaChoice | undefined
}

/** The depth of `key-field` is limited, because each level parses its part of the record again. */
const MAX_KEY_LEVELS = 10
const MAX_KEY_FIELD_LENGTH = 255

export const NO_OPTIONS = optionsIn(new URLSearchParams())

/**
 * Parses the query. An unknown option is refused, or records would be stored without its effect.
 */
export function recordOptionsOf(query: URLSearchParams): RecordOptions {
  if (query.size === 0) return NO_OPTIONS
  for (const name of new Set(query.keys())) {
    if (!Object.hasOwn(OPTIONS, name)) {
      const known = Object.keys(OPTIONS)
      const advice = didYouMean(name.slice(0, 40), known, `; there are ${known.join(', ')}`)
      refuse(`there is no option ${shown(name)}${advice}`)
    }
    if (name !== 'header' && query.getAll(name).length > 1) refuse(`${name} is given twice`)
  }
  for (const [name, value] of query) {
    // Invalid bytes have become U+FFFD, which would make different keys the same.
    if (value.includes('\ufffd')) refuse(`${name} is not valid UTF-8; encode ü as %C3%BC`)
  }
  const options = optionsIn(query)
  if (options.keyField !== undefined && /^(records|binary)$/.test(options.format ?? '')) {
    refuse(`key-field cannot be used with format=${options.format}`)
  }
  if ((options.keyField?.split('.').length ?? 0) > MAX_KEY_LEVELS) {
    refuse(`key-field has at most ${MAX_KEY_LEVELS} levels`)
  }
  if ((options.keyField?.length ?? 0) > MAX_KEY_FIELD_LENGTH) {
    refuse(`key-field has at most ${MAX_KEY_FIELD_LENGTH} characters`)
  }
  return options
}

function optionsIn(query: URLSearchParams): RecordOptions {
  const key = query.get('key')
  return {
    format: formatOf(query.get('format')),
    key: key === null ? null : Buffer.from(key),
    keyField: query.get('key-field') ?? undefined,
    partition: partitionOf(query.get('partition')),
    repartitions: isSet(query, 'repartition'),
    headers: query.getAll('header').map(headerOf),
    hasTombstones: isSet(query, 'tombstones'),
    keySchema: schemaChoiceOf(query, 'key-'),
    valueSchema: schemaChoiceOf(query, ''),
  }
}

function formatOf(text: string | null): Format | undefined {
  if (text === null) return undefined
  const format = FORMATS.find((each) => each === text)
  return format ?? refuse(`format must be one of ${FORMATS.join(', ')}, not ${shown(text)}`)
}

function partitionOf(text: string | null): number | undefined {
  if (text === null) return undefined
  if (!/^\d{1,9}$/.test(text)) refuse(`partition must be a number from 0, not ${shown(text)}`)
  return Number(text)
}

export function isSet(query: URLSearchParams, name: string): boolean {
  const text = query.get(name) ?? 'false'
  if (!/^(true|false|1|0|)$/i.test(text)) {
    refuse(`${name} must be true or false, not ${shown(text)}`)
  }
  return !/^(false|0)$/i.test(text)
}

function headerOf(text: string): { key: string; value: Buffer } {
  const equals = text.search(/[=:]/)
  if (equals < 1) refuse(`header must be NAME=VALUE, not ${shown(text)}`)
  return { key: text.slice(0, equals), value: Buffer.from(text.slice(equals + 1)) }
}

export function schemaChoiceOf(query: URLSearchParams, prefix: string): SchemaChoice | undefined {
  const subject = query.get(`${prefix}schema`)
  const messageName = query.get(`${prefix}message`) ?? undefined
  if (subject !== null) return { subject, messageName }
  return messageName === undefined ? undefined : refuse(`${prefix}message needs ${prefix}schema`)
}

function refuse(reason: string): never {
  throw new HttpError(400, reason)
}
