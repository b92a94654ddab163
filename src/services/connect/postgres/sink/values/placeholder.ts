/** Recognizes what Debezium sends in place of an unchanged TOAST value, in each type. */

import { JsonNumber } from '../../../../../base/json/exact-json.ts'
import { nameUuid } from '../../name-uuid.ts'

export class Placeholder {
  readonly #bytes: Buffer
  /** The placeholder as text, in base64 and hex, and as the JSON of an hstore. */
  readonly #texts: readonly string[]
  readonly #uuid: string

  /** `setting` is the value of unavailable.value.placeholder: text, or `hex:` and bytes. */
  constructor(setting: string) {
    const hex = /^hex:((?:[\da-f]{2})+)$/i.exec(setting)?.[1]
    const bytes = hex === undefined ? Buffer.from(setting) : Buffer.from(hex, 'hex')
    const text = bytes.toString()
    this.#bytes = bytes
    const encoded = (['base64', 'base64url', 'hex'] as const).map((form) => bytes.toString(form))
    this.#texts = text === '' ? [] : [text, ...encoded, JSON.stringify({ [text]: text })]
    this.#uuid = nameUuid(bytes)
  }

  /** True if a value, with or without a schema, is the placeholder. */
  is(value: unknown): boolean {
    if (typeof value === 'string') {
      return value.length >= this.#bytes.length / 3 && this.#texts.includes(value)
    }
    if (typeof value !== 'object' || value === null || this.#texts.length === 0) return false
    if (value instanceof JsonNumber) return false
    if (Buffer.isBuffer(value)) return value.equals(this.#bytes)
    if (Array.isArray(value)) return this.#isArray(value)
    const [text = ''] = this.#texts
    return Object.hasOwn(value, text) && Object.keys(value).length === 1
  }

  #isArray(items: readonly unknown[]): boolean {
    if (items.length === 1) {
      const [only] = items
      const isEntry = Array.isArray(only) && only.length === 2
      return isEntry ? only.every((each) => this.is(each)) : only === this.#uuid || this.is(only)
    }
    return (
      items.length === this.#bytes.length &&
      items.every((each, index) => {
        const number = Number(each instanceof JsonNumber ? each.text : each)
        return number === this.#bytes.readInt8(index)
      })
    )
  }
}
