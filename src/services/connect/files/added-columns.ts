import { type ExactJson, isExactObject } from '../../../base/json/exact-json.ts'
import { valueReader } from '../converters/json/value-reader.ts'
import { COLUMNS_HEADER } from '../data/columns-header.ts'
import { JsonScanner, parseSchemaless } from '../data/json-scanner.ts'
import { jsonWriter, schemalessText } from '../data/json-text.ts'
import { memberOf } from '../data/members.ts'
import type { SinkRecord } from '../data/record.ts'
import type { Data } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import { shortenText } from '../plugins/values.ts'
import { storedValueTypeOf } from './parquet/topic-columns.ts'
import type { SharedState } from './shared-state.ts'

interface Topic {
  /** The fields that the files had before this run, and those of each partition's first row. */
  readonly starts: Map<number, ReadonlySet<string>>
  /** The defaults of the fields that a header has named as added, as text. */
  readonly defaults: Map<string, string>
  /** The last header that was read, from its member `initial` on. */
  initial?: Buffer
}

const STORED = -1
const INITIAL = Buffer.from('"initial":')
const READABLE = { hasNumericDecimals: true, replacesNullWithDefault: false }

/**
 * Names the columns that PostgreSQL has added with a default, which the older rows in the files
 * lack. The source tells that default in a header: docs/formats/postgres-source-header.md.
 */
export class AddedColumns {
  readonly #state: SharedState
  readonly #topics = new Map<string, Topic>()

  constructor(state: SharedState) {
    this.#state = state
  }

  follow({ topic: name, headers, value, origin }: SinkRecord): void {
    const topic = this.#topics.getOrInsertComputed(name, () => this.#open(name))
    const bytes = headers.findLast(({ key }) => key === COLUMNS_HEADER)?.data.value
    const header = Buffer.isBuffer(bytes) && hasNewInitial(topic, bytes) ? bytes : undefined
    const isFirst = !topic.starts.has(origin.partition)
    if (!isFirst && header === undefined) return
    const row = isEnvelope((field) => memberOf(value, field)) ? memberOf(value, 'after') : value
    if (row === undefined || row.value === null) return
    const count = topic.defaults.size
    if (isFirst) topic.starts.set(origin.partition, new Set(namesIn(row)))
    if (header !== undefined) {
      topic.initial = Buffer.from(header.subarray(header.indexOf(INITIAL)))
      for (const [field, text] of defaultsOf(header, row)) topic.defaults.set(field, text)
    }
    const starts = topic.defaults.size > count ? [...topic.starts.keys()] : [origin.partition]
    for (const [field, text] of topic.defaults) {
      if (starts.every((start) => topic.starts.get(start)?.has(field))) continue
      const fact = `was added with the default ${shortenText(text)}, which older rows in the files lack`
      this.#state.warn(name, field, `${fact}: read them with that value`)
    }
  }

  #open(topic: string): Topic {
    const value = storedValueTypeOf(this.#state, topic)
    const fields = value?.kind === 'struct' ? value.fields : undefined
    const row = isEnvelope((name) => fields?.get(name)) ? fields?.get('after') : value
    const starts = new Map(row?.kind === 'struct' ? [[STORED, new Set(row.fields.keys())]] : [])
    return { starts, defaults: new Map() }
  }
}

function hasNewInitial({ initial }: Topic, header: Buffer): boolean {
  const at = header.indexOf(INITIAL)
  return at !== -1 && initial?.compare(header, at) !== 0
}

export function isEnvelope(fieldOf: (name: string) => unknown): boolean {
  return ['op', 'source', 'after'].every(fieldOf)
}

function namesIn({ schema, value }: Data): string[] {
  if (schema === null) return isExactObject(value) ? Object.keys(value) : []
  return schema.type === 'struct' ? schema.fields.map(({ name }) => name) : []
}

/** Returns the known initial values of a row's fields, as text for people. */
function defaultsOf(header: Buffer, row: Data): (readonly [string, string])[] {
  const json = orUndefined(() => parseSchemaless(header.toString()))
  const initial = json !== undefined && isExactObject(json) ? json['initial'] : undefined
  return Object.entries<ExactJson>(isExactObject(initial) ? initial : {}).flatMap(
    ([name, value]) => {
      const schema = memberOf(row, name)?.schema
      if (schema === undefined || value === null) return []
      const text = schemalessText(value)
      if (schema === null) return [[name, text]]
      const read = () => valueReader(schema, { replacesNull: false })(new JsonScanner(text))
      return [[name, orUndefined(() => jsonWriter(schema, READABLE)(read())) ?? text]]
    },
  )
}

function orUndefined<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof DataError) return undefined
    throw error
  }
}
