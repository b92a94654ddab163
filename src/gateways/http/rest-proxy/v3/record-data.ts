import type { StoredSchema } from '../../../../services/schemas/schema.ts'
import type { Call } from '../call.ts'
import type { Fields } from '../fields.ts'
import { bytesIn, FORMATS, formatOf, schemaTypeOf } from '../formats.ts'

const TYPES = [...FORMATS, 'string'] as const
const SCHEMA_FIELDS = ['subject', 'subject_name_strategy', 'schema_id', 'schema_version', 'schema']
const FIELDS = ['type', 'data', ...SCHEMA_FIELDS]
const STRATEGIES = ['TOPIC_NAME', 'RECORD_NAME', 'TOPIC_RECORD_NAME']

type Type = (typeof TYPES)[number]

/** An encoded key or value, with its description for the delivery report. */
export interface Data {
  readonly bytes: Buffer | null
  readonly report: object | undefined
}

/** Reads the keys and values of records that arrived together. Each schema is looked up once. */
export class DataReader {
  readonly #call: Call
  readonly #schemas = new Map<string, Promise<StoredSchema>>()
  /** Lookups take turns, so that versions are registered in the order of their records. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(call: Call) {
    this.#call = call
  }

  /** Rejects with `HttpError`, or the errors of the client. */
  async read(record: Fields, side: 'key' | 'value'): Promise<Data> {
    const fields = record.object(side)?.only(FIELDS)
    if (fields === undefined) return { bytes: null, report: undefined }
    const type = fields.oneOf('type', TYPES)
    if (type !== undefined && schemaTypeOf(type) === undefined) {
      const extra = SCHEMA_FIELDS.find((name) => fields.json(name) !== undefined)
      if (extra !== undefined)
        fields.refuse(extra, `has no use with the type ${type.toUpperCase()}`)
      const bytes = bytesIn(fields, 'data', type)
      return { bytes, report: { type: type.toUpperCase(), size: bytes?.length ?? 0 } }
    }
    const schema = await this.#schemaOf(fields, side, type)
    const json = fields.json('data')
    const texts = json === undefined ? [] : [json]
    const [bytes = null] = await this.#call.schemas.encode(
      this.#call,
      schema,
      texts,
      () => `${side}.data`,
    )
    const report = {
      type: formatOf(schema.schemaType)?.toUpperCase(),
      subject: schema.subject,
      schema_id: schema.id,
      schema_version: schema.version,
      size: bytes?.length ?? 0,
    }
    return { bytes, report }
  }

  #schemaOf(fields: Fields, side: string, type: Type | undefined): Promise<StoredSchema> {
    const key = [side, type, ...SCHEMA_FIELDS.map((name) => fields.json(name))].join()
    return this.#schemas.getOrInsertComputed(key, () => {
      const lookUp = () => this.#lookUp(fields, side, type)
      const found = this.#last.then(lookUp, lookUp)
      this.#last = found
      return found
    })
  }

  async #lookUp(fields: Fields, side: string, type: Type | undefined): Promise<StoredSchema> {
    const call = this.#call
    const [id, version] = [fields.integer('schema_id'), fields.integer('schema_version', 1)]
    const [text, schemaType] = [fields.text('schema'), type && schemaTypeOf(type)]
    if ([id, version, text].filter((each) => each !== undefined).length > 1) {
      fields.refuse('', 'may have only one of schema_id, schema_version and schema')
    }
    const strategy = fields.oneOf('subject_name_strategy', STRATEGIES) ?? 'TOPIC_NAME'
    if (strategy !== 'TOPIC_NAME' && id === undefined) {
      fields.refuse(
        'subject_name_strategy',
        `${strategy} needs a schema_id here; or name the subject`,
      )
    }
    const subject = fields.text('subject') ?? `${call.path['topic']}-${side}`
    if (text !== undefined) {
      return call.schemas.register(call, subject, schemaType ?? fields.missing('type'), text)
    }
    const found = await call.schemas.find(
      call,
      id === undefined ? { subject, version } : { subject, id },
    )
    if (schemaType === undefined || schemaType === found.schemaType) return found
    return fields.refuse('type', `is not that of the schema ${found.id}`)
  }
}
