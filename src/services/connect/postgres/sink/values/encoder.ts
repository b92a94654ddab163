import type { Data, Schema } from '../../../data/schema.ts'
import type { Column } from '../table.ts'
import { type EncodeJson, jsonEncoder } from './from-json.ts'
import { type Encode, schemaEncoder } from './from-schema.ts'

/** Makes the text of values for one column. */
export class Encoder {
  readonly column: Column
  readonly #bySchema = new WeakMap<Schema, Encode>()
  #ofJson: EncodeJson | undefined
  #ofDebezium: EncodeJson | undefined

  constructor(column: Column) {
    this.column = column
  }

  /** Throws `DataError`. */
  encode(data: Data, isDebezium: boolean): string | null {
    if (data.value === null) return null
    if (data.schema !== null) return this.#of(data.schema)(data.value)
    if (isDebezium) {
      this.#ofDebezium ??= jsonEncoder(this.column, true)
      return this.#ofDebezium(data.value)
    }
    this.#ofJson ??= jsonEncoder(this.column, false)
    return this.#ofJson(data.value)
  }

  #of(schema: Schema): Encode {
    let encode = this.#bySchema.get(schema)
    if (encode === undefined) {
      encode = schemaEncoder(schema, this.column)
      this.#bySchema.set(schema, encode)
    }
    return encode
  }
}
