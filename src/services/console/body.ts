import { isObject, type Json, type JsonObject } from '../../base/json/json.ts'
import { HttpError } from '../../http/http-error.ts'
import { jsonOfBody } from '../../http/request-body.ts'

const MAX_INT32 = 2 ** 31 - 1

/** The JSON object of a request. Its methods throw `HttpError` for a field of another type. */
export class Body {
  readonly fields: JsonObject

  private constructor(json: Json | undefined, name: string) {
    if (!isObject(json)) throw new HttpError(400, `${name} must be a JSON object`)
    this.fields = json
  }

  static of(text: string): Body {
    return new Body(text === '' ? {} : jsonOfBody(text), 'the body')
  }

  /** Reports whether the body has this field. Null counts as missing. */
  has(name: string): boolean {
    return (this.fields[name] ?? null) !== null
  }

  text(name: string): string {
    const value = this.fields[name]
    if (typeof value !== 'string') throw wrong(name, 'a text')
    if (/\p{Surrogate}/u.test(value)) throw wrong(name, 'a text without half of a surrogate pair')
    return value
  }

  optionalText(name: string): string | undefined {
    return this.has(name) ? this.text(name) : undefined
  }

  /** Returns the bytes of the text `name`, or else those in `nameBase64`, or else null. */
  bytes(name: string): Buffer | null {
    if (this.has(name)) return Buffer.from(this.text(name))
    const base64 = this.optionalText(`${name}Base64`)?.replace(/\s/g, '')
    if (base64 === undefined) return null
    const bytes = Buffer.from(base64, 'base64')
    // Node skips what is not Base64, so the bytes are converted back and compared.
    if (bytes.toString('base64') === base64.padEnd(4 * Math.ceil(base64.length / 4), '='))
      return bytes
    throw wrong(`the ${name}`, 'valid Base64')
  }

  flag(name: string): boolean {
    const value = this.fields[name]
    if (typeof value !== 'boolean') throw wrong(name, 'true or false')
    return value
  }

  number(name: string, min = 0, max = MAX_INT32): number {
    const value = this.fields[name]
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) {
      return value
    }
    throw wrong(name, `a whole number from ${min} to ${max}`)
  }

  optionalNumber(name: string, min?: number, max?: number): number | undefined {
    return this.has(name) ? this.number(name, min, max) : undefined
  }

  /** Returns a field's list of objects, which is empty if the field is missing. */
  list(name: string): readonly Body[] {
    const value = this.fields[name] ?? []
    if (!Array.isArray(value)) throw wrong(name, 'a list')
    return value.map((each: Json) => new Body(each, `each of ${name}`))
  }

  /** Returns the partitions and offsets in the list of this name, which must not be empty. */
  offsets(name: string): readonly (readonly [{ partition: number; offset: number }, Body])[] {
    const list = this.list(name)
    if (list.length === 0) throw wrong(name, 'a list of partitions with offsets')
    return list.map((each) => {
      const offset = each.number('offset', 0, Number.MAX_SAFE_INTEGER)
      return [{ partition: each.number('partition'), offset }, each]
    })
  }
}

function wrong(name: string, expected: string): HttpError {
  return new HttpError(400, `${name} must be ${expected}`)
}
