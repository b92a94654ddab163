import { schemaIdOf } from '../../services/schemas/wire-format.ts'
import type { StoredRecord } from '../contract/contract.ts'
import { checkingCalls, STORED_RECORD } from '../options/signatures.ts'
import type { RecordFields } from '../view/record-reader.ts'
import type { RecordSchemas } from './record-schemas.ts'

type Decoder = Pick<RecordSchemas, 'toJson'>
type Decoded = ReturnType<Decoder['toJson']>

/** A record on its way to another process, which has no schemas. */
export interface SentRecord extends RecordFields {
  readonly decoded?: { readonly key: Decoded; readonly value: Decoded }
}

export class DecodedRecord implements StoredRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: StoredRecord['headers']
  readonly #schemas: Decoder | undefined

  constructor(fields: RecordFields, schemas: Decoder | undefined) {
    this.topic = fields.topic
    this.partition = fields.partition
    this.offset = fields.offset
    this.timestamp = fields.timestamp
    this.key = fields.key
    this.value = fields.value
    this.headers = fields.headers
    this.#schemas = schemas
  }

  static toSent(record: StoredRecord): SentRecord {
    if (!(#schemas in record) || record.#schemas === undefined) return record
    const fields: RecordFields = record
    return { decoded: { key: record.#decoded('key'), value: record.#decoded('value') }, ...fields }
  }

  static ofSent(sent: SentRecord): StoredRecord {
    const toJson = (_: number, bytes: Buffer) =>
      sent.decoded?.[bytes === sent.key ? 'key' : 'value']
    return new DecodedRecord(sent, { toJson })
  }

  text(): string | null {
    return this.value === null ? null : this.value.toString('utf8')
  }

  json(part: 'key' | 'value' = 'value'): unknown {
    return JSON.parse(this.#jsonText(part))
  }

  #decoded(part: 'key' | 'value'): Decoded {
    const bytes = this[part]
    const id = bytes === null ? undefined : schemaIdOf(bytes)
    if (bytes === null || id === undefined) return undefined
    return this.#schemas?.toJson(id, bytes, `${this.topic}-${part}`)
  }

  #jsonText(part: 'key' | 'value'): string {
    const bytes = this[part]
    if (bytes === null) return 'null'
    const id = schemaIdOf(bytes)
    if (id === undefined) return bytes.toString('utf8')
    const decoded = this.#decoded(part)
    if (typeof decoded === 'string') return decoded
    const place = `the ${part} of ${this.topic}-${this.partition} at offset ${this.offset}`
    const reason = decoded ? `does not fit it: ${decoded.problem}` : 'no schema has this id'
    throw new SyntaxError(`${place} is not JSON; it names schema ${id}, but ${reason}`)
  }
}

checkingCalls(DecodedRecord.prototype, STORED_RECORD)
