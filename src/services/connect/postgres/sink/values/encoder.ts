import { getOrMake } from '../../../../../base/get-or-make.ts'
import type { Data, Schema } from '../../../data/schema.ts'
import type { Column } from '../table.ts'
import { type EncodeJson, type Envelope, jsonEncoder } from './from-json.ts'
import { type Encode, schemaEncoder } from './from-schema.ts'

/** Makes the text of values for one column. */
export class Encoder {
  readonly column: Column
  readonly #bySchema = new WeakMap<Schema, Encode>()
  readonly #envelope: Envelope
  #ofJson: EncodeJson | undefined
  #ofDebezium: EncodeJson | undefined

  constructor(column: Column, hasSourceType: boolean) {
    this.column = column
    this.#envelope = hasSourceType ? 'of its type' : 'of any type'
  }

  /** Throws `DataError`. */
  encode(data: Data, isDebezium: boolean): string | null {
    if (data.value === null) return null
    if (data.schema !== null) {
      const { schema, value } = data
      return getOrMake(this.#bySchema, schema, () => schemaEncoder(schema, this.column))(value)
    }
    if (isDebezium) {
      this.#ofDebezium ??= jsonEncoder(this.column, this.#envelope)
      return this.#ofDebezium(data.value)
    }
    this.#ofJson ??= jsonEncoder(this.column, 'none')
    return this.#ofJson(data.value)
  }
}
