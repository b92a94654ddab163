/** Tags and properties: JSON merge patches (RFC 7396) with metadata, within IoT Hub's limits. */
import { isObject, type Json, type JsonObject } from '../../../../base/json/json.ts'
import { invalid } from '../hub-error.ts'

const MAX_DEPTH = 10
const MAX_KEY_BYTES = 1024
const MAX_STRING_BYTES = 4096
const MAX_INTEGER = 2 ** 52 - 1
const CONTROLS = /\p{Cc}/gu
/** These members of a patch are ignored, because a back end may send back what it has read. */
const READ_ONLY = new Set(['$version', '$metadata', '$etag'])

/** Returns the patch without read-only members. Throws `HubError`. */
export function checkedPatch(json: Json | undefined, what: string): JsonObject {
  if (!isObject(json)) throw invalid(`${what} must be a JSON object`)
  const patch = Object.fromEntries(Object.entries(json).filter(([key]) => !READ_ONLY.has(key)))
  check(patch, what, 0)
  return patch
}

function check(json: Json, path: string, depth: number): void {
  if (typeof json === 'string' && Buffer.byteLength(json) > MAX_STRING_BYTES) {
    throw invalid(`${path} is a string of more than ${MAX_STRING_BYTES} bytes`)
  }
  if (typeof json === 'number' && !isInRange(json)) throw invalid(`${path} is out of range`)
  if (typeof json !== 'object' || json === null) return
  if (depth > MAX_DEPTH) throw invalid(`${path} is nested more than ${MAX_DEPTH} deep`)
  for (const [key, value] of Object.entries(json)) {
    if (Buffer.byteLength(key) > MAX_KEY_BYTES) {
      throw invalid(`${path} has a key of more than ${MAX_KEY_BYTES} bytes`)
    }
    if (key === '' || /[.$ \p{Cc}]/u.test(key)) {
      const rule = 'a key is not empty, and has no ".", "$", space or control character'
      throw invalid(`${path} has the key ${JSON.stringify(key)}, but ${rule}`)
    }
    check(value, `${path}.${key}`, depth + 1)
  }
}

/** Checks the range of integers. From 1e21 on, JSON uses an exponent, so those are floats. */
function isInRange(number: number): boolean {
  if (Math.abs(number) >= 1e21) return Number.isFinite(number)
  return number >= -MAX_INTEGER - 1 && number <= MAX_INTEGER
}

/** Applies a patch: null removes a member, objects are merged, and other values replace. */
export function applyPatch(values: Json | undefined, patch: JsonObject): JsonObject {
  // The members are kept in a map, because a key may be `__proto__`.
  const members = new Map(isObject(values) ? Object.entries(values) : [])
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) members.delete(key)
    else members.set(key, isObject(value) ? applyPatch(members.get(key), value) : value)
  }
  return Object.fromEntries(members)
}

/** Returns the metadata after a patch, with `stamp` on each member that it sets and its parents. */
export function stampMetadata(
  metadata: Json | undefined,
  patch: Json,
  stamp: JsonObject,
): JsonObject {
  if (!isObject(patch)) return stamp
  const members = new Map(Object.entries({ ...(isObject(metadata) && metadata), ...stamp }))
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) members.delete(key)
    else members.set(key, stampMetadata(members.get(key), value, stamp))
  }
  return Object.fromEntries(members)
}

/** Throws `HubError` if the values are too large, by IoT Hub's way of counting. */
export function checkSize(values: JsonObject, maxBytes: number, what: string): void {
  const bytes = sizeOf(values)
  if (bytes > maxBytes) throw invalid(`${what} would have ${bytes} bytes, of at most ${maxBytes}`)
}

function sizeOf(json: Json): number {
  if (typeof json === 'string') return Buffer.byteLength(json.replace(CONTROLS, ''))
  if (typeof json === 'number') return 8
  if (typeof json !== 'object' || json === null) return 4
  const keyBytes = isObject(json) ? Buffer.byteLength(Object.keys(json).join('')) : 0
  return Object.values(json).reduce((sum: number, each) => sum + sizeOf(each), keyBytes)
}
