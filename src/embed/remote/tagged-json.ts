// Carries through JSON what JSON lacks, such as bytes, as `{ "$ottla": [kind, ...parts] }`.
import { classOf } from '../options/checked-options.ts'

const TAG = '$ottla'

/** Returns a value that JSON can hold. As in JSON, a `toJSON` method applies. */
export function tagged(value: unknown): unknown {
  const tag = (...parts: unknown[]) => ({ [TAG]: parts })
  if (value === undefined) return tag('undefined')
  if (typeof value === 'bigint') return tag('bigint', String(value))
  if (typeof value === 'number' && !Number.isFinite(value)) return tag('number', String(value))
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(tagged)
  if (ArrayBuffer.isView(value)) {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength)
    return tag('bytes', bytes.toString('base64'))
  }
  const [kind, object] = [classOf(value), Object(value)]
  if (kind === 'RegExp') return tag('regexp', object.source, object.flags)
  if (typeof object.toJSON === 'function') return tagged(object.toJSON())
  const fields = mapFields(kind === 'Map' ? Object.fromEntries(object) : value, tagged)
  return TAG in fields ? tag('object', fields) : fields
}

/** Reverses `tagged`. A Map comes back as an object. */
export function untagged(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json
  if (Array.isArray(json)) return json.map(untagged)
  if (!(TAG in json)) return mapFields(json, untagged)
  const [kind, first, second] = [json[TAG]].flat()
  if (kind === 'undefined') return undefined
  if (kind === 'bigint') return BigInt(String(first))
  if (kind === 'number') return Number(first)
  if (kind === 'bytes') return Buffer.from(String(first), 'base64')
  if (kind === 'regexp') return new RegExp(String(first), String(second))
  if (kind === 'object') return mapFields(Object(first), untagged)
  throw new TypeError(`the field ${TAG} names no kind of value`)
}

function mapFields(object: object, change: (field: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(object).map(([name, field]) => [name, change(field)]))
}
