export type Json = null | boolean | number | string | readonly Json[] | JsonObject

export type JsonObject = { readonly [key: string]: Json }

/**
 * Deeper values are refused, long before they could exhaust the stack of those who walk through
 * them.
 */
export const MAX_NESTED = 300

/** Undefined if the text is not valid JSON, or is nested too deeply. */
export function parsedJson(text: string): Json | undefined {
  try {
    const json: Json = JSON.parse(text)
    return isDeeper(json, MAX_NESTED) ? undefined : json
  } catch {
    return undefined
  }
}

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/**
 * The value of a key that comes from outside, which may also be the name of a method of all
 * objects.
 */
export function ownValue(map: JsonObject, key: string): Json | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined
}

function isDeeper(json: Json, levels: number): boolean {
  if (typeof json !== 'object' || json === null) return false
  return levels === 0 || Object.values(json).some((each) => isDeeper(each, levels - 1))
}

const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?(?![-+.\dEe])/
const STRINGS_AND_NUMBERS = new RegExp(`${STRING.source}|${NUMBER.source}`, 'g')
const STRINGS_AND_SPACES = new RegExp(`${STRING.source}|\\s+`, 'g')
const EXACT = '\0'
const WRITTEN_EXACT = new RegExp(`"\\\\u0000(${NUMBER.source})"`, 'g')

/**
 * Like `parsedJson`, but keeps numbers that JavaScript would change, such as the largest long, for
 * `exactText`.
 */
export function parsedExactly(text: string): Json | undefined {
  const marked = text.replace(STRINGS_AND_NUMBERS, (token) =>
    token.startsWith('"') || String(Number(token)) === token
      ? token
      : JSON.stringify(EXACT + token),
  )
  return parsedJson(marked)
}

/** Writes what `parsedExactly` has read. */
export function exactText(json: Json): string {
  return JSON.stringify(json).replace(WRITTEN_EXACT, '$1')
}

/** The same value with the keys of all objects in order. */
export function sorted(json: Json): Json {
  if (Array.isArray(json)) return json.map(sorted)
  if (!isObject(json)) return json
  const entries = Object.entries(json).sort(([left], [right]) => (left < right ? -1 : 1))
  return Object.fromEntries(entries.map(([key, value]) => [key, sorted(value)]))
}

/** How a number was written, in JSON that `parsedExactly` has read. Undefined if it is none. */
export function numberText(json: Json): string | undefined {
  if (typeof json === 'number') return String(json)
  return typeof json === 'string' && json.startsWith(EXACT) ? json.slice(1) : undefined
}

/**
 * Valid JSON without layout, and with the shortest form of each string. Numbers and the order of
 * keys remain.
 */
export function withoutLayout(text: string): string {
  return text.replace(STRINGS_AND_SPACES, (token) => {
    if (!token.startsWith('"')) return ''
    return token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token
  })
}
