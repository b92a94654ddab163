import { MAX_HASHED_LENGTH, MAX_LONG_NAMES, TOO_MANY_LONG_NAMES } from '../long-names.ts'

export type Json = null | boolean | number | string | readonly Json[] | JsonObject

export type JsonObject = { readonly [key: string]: Json }

/** Deeper JSON values are refused, long before recursive code could exhaust the stack on them. */
export const MAX_NESTED = 300

/** The most values in one JSON text. Each takes up to 4 µs and 100 bytes, however short. */
export const MAX_VALUES = 100_000

/** JSON exceeds a limit. The message lacks its subject, such as "the body", and quotes no data. */
export class JsonLimitError extends SyntaxError {}

/**
 * Parses untrusted JSON. Throws `SyntaxError`, which is a `JsonLimitError` if the text has too many
 * values or long names, or is nested too deeply.
 */
export function parseJson(text: string, maxValues?: number): Json {
  checkJsonLimits(text, maxValues)
  return JSON.parse(text)
}

/**
 * Like `parseJson`, but returns undefined instead of throwing. Stored data may need a higher
 * `maxValues`, since it can have any number of values.
 */
export function parsedJson(text: string, maxValues?: number): Json | undefined {
  try {
    return parseJson(text, maxValues)
  } catch {
    return undefined
  }
}

/** Decodes a JSON string, given with its quotes. Throws `SyntaxError`. */
export function parseJsonString(quoted: string): string {
  if (!quoted.startsWith('"')) throw new SyntaxError('a string is expected')
  return JSON.parse(quoted)
}

/** Reports whether a value that was parsed from JSON is an object, and no array or null. */
export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

const STRINGS_AND_SPACES = /"[^"\\]*(?:\\.[^"\\]*)*"?|\s+/g

/**
 * Removes the whitespace from valid JSON, and writes each string in its shortest form. Numbers and
 * the order of keys remain.
 */
export function withoutLayout(text: string): string {
  return text.replace(STRINGS_AND_SPACES, (token) => {
    if (!token.startsWith('"')) return ''
    return token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token
  })
}

const SPACE = 0x20
const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c
/** Setting this bit turns `[` and `]` into `{` and `}`, so that one test covers both. */
const BRACE_BIT = 0x20
const OPEN = 0x7b
const CLOSE = 0x7d

/**
 * Throws `JsonLimitError` if building the text would cost far more than its length suggests. It
 * does not check the syntax, and so passes over a string several times faster than the tokenizer.
 */
export function checkJsonLimits(text: string, maxValues = MAX_VALUES): void {
  let values = 1
  let depth = 0
  let longNames = 0
  let stringLength = 0
  let previous = 0
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code <= SPACE) continue
    const bracket = code | BRACE_BIT
    if (code === COMMA || (previous === OPEN && bracket !== CLOSE)) values++
    previous = bracket
    if (code === QUOTE) {
      stringLength = closingQuote(text, at + 1) - at - 1
      at += stringLength + 1
    } else if (bracket === OPEN) depth++
    else if (bracket === CLOSE) depth--
    else if (code === COLON && stringLength > MAX_HASHED_LENGTH) longNames++
    if (values > maxValues) throw new JsonLimitError(`has more than ${maxValues} JSON values`)
    if (depth > MAX_NESTED) throw new JsonLimitError(`is nested more than ${MAX_NESTED} deep`)
    if (longNames > MAX_LONG_NAMES) throw new JsonLimitError(`has ${TOO_MANY_LONG_NAMES}`)
  }
}

/** Returns the index of a string's closing quote, or at least `text.length` if it has none. */
function closingQuote(text: string, start: number): number {
  let at = text.indexOf('"', start)
  if (at < 0) return text.length
  if (text.charCodeAt(at - 1) !== BACKSLASH) return at
  for (at = start; at < text.length && text.charCodeAt(at) !== QUOTE; at++) {
    if (text.charCodeAt(at) === BACKSLASH) at++
  }
  return at
}
