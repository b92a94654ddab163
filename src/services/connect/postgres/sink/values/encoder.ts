import type { Data, Schema } from '../../../data/schema.ts'
import type { Options } from '../options.ts'
import type { Column } from '../table.ts'
import { type EncodeJson, type Envelope, jsonEncoder } from './from-json.ts'
import { type Encode, schemaEncoder } from './from-schema.ts'

/** Makes the text of values for one column. */
export class Encoder {
  readonly column: Column
  readonly #bySchema = new WeakMap<Schema, Encode>()
  readonly #envelope: Envelope
  readonly #zone: Options['timeZone']
  #ofJson: EncodeJson | undefined
  #ofDebezium: EncodeJson | undefined

  constructor(column: Column, { hasSourceTypes, timeZone }: Options) {
    this.column = column
    this.#zone = timeZone
    this.#envelope = hasSourceTypes ? 'of its type' : 'of any type'
  }

  /** Returns the text of a value for the server, or null for NULL. Throws `DataError`. */
  encode(data: Data, isDebezium: boolean): string | null {
    if (data.value === null) return null
    if (data.schema !== null) {
      const { schema, value } = data
      return this.#bySchema.getOrInsertComputed(schema, () =>
        schemaEncoder(schema, this.column, this.#zone),
      )(value)
    }
    if (isDebezium) {
      // This encoder gets no zone, since Debezium's Z does not say that a time is an instant.
      this.#ofDebezium ??= jsonEncoder(this.column, this.#envelope)
      return this.#ofDebezium(data.value)
    }
    this.#ofJson ??= jsonEncoder(this.column, 'none', this.#zone)
    return this.#ofJson(data.value)
  }
}
