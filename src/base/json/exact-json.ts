import { MAX_LONG_NAMES, TOO_MANY_LONG_NAMES } from '../long-names.ts'
import { MAX_NESTED } from './json.ts'
import { JsonFault, JsonTokenizer, type Token } from './json-tokenizer.ts'

/** A JSON number as it was written. A JavaScript number would change large longs and `1.10`. */
export class JsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export type ExactJson = null | boolean | string | JsonNumber | readonly ExactJson[] | ExactObject
export type ExactObject = { readonly [key: string]: ExactJson }

/** This limit is that of Jackson, with which Java reads schemas. Longer numbers are slow to use. */
export const MAX_NUMBER_LENGTH = 1_000
/** This limit is high because the text may be a record, which can be far larger than a request. */
const MAX_VALUES = 5_000_000
const MAX_EXCERPT = 200

/** Parses JSON, after any byte order mark. Throws a `SyntaxError` with the line and column. */
export function parseExactJson(text: string, { allowsComments = false } = {}): ExactJson {
  const tokens = JsonTokenizer.ofText(text, MAX_NESTED)
  tokens.allowsComments = allowsComments
  try {
    const json = valueFrom(tokens.next(), tokens, text)
    return tokens.hasMore() ? tokens.unexpected('the end') : json
  } catch (error) {
    if (!(error instanceof JsonFault)) throw error
    const { message, line, column } = error
    throw new SyntaxError(`not valid JSON: ${message} (line ${line}, column ${column})`)
  }
}

export function isExactObject(json: ExactJson | undefined): json is ExactObject {
  return typeof json === 'object' && json !== null && !isList(json) && !(json instanceof JsonNumber)
}

export function isList(json: ExactJson | undefined): json is readonly ExactJson[] {
  return Array.isArray(json)
}

/** Returns an own property only, since a client's key may be a name such as `toString`. */
export function member(object: ExactObject, key: string): ExactJson | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined
}

/** Serializes a value as JSON without whitespace. */
export function exactText(json: ExactJson): string {
  if (json instanceof JsonNumber) return json.text
  if (isList(json)) return `[${json.map(exactText).join()}]`
  if (!isExactObject(json)) return JSON.stringify(json)
  const members = Object.entries(json).map(
    ([key, value]) => `${JSON.stringify(key)}:${exactText(value)}`,
  )
  return `{${members.join()}}`
}

/** The beginning of a value, for messages. */
export function excerpt(json: ExactJson): string {
  const text = exactText(json)
  return text.length > MAX_EXCERPT ? `${text.slice(0, MAX_EXCERPT)}…` : text
}

/** Returns a copy of the value in which the keys of all objects are sorted. */
export function sortKeys(json: ExactJson): ExactJson {
  if (isList(json)) return json.map(sortKeys)
  if (!isExactObject(json)) return json
  const entries = Object.entries(json).sort(([left], [right]) => (left < right ? -1 : 1))
  return Object.fromEntries(entries.map(([key, value]) => [key, sortKeys(value)]))
}

/** Reads the value that begins with this token. */
function valueFrom(token: Token, tokens: JsonTokenizer, text: string): ExactJson {
  if (tokens.valueCount > MAX_VALUES) tokens.refuse(`it has more than ${MAX_VALUES} values`)
  if (tokens.longNameCount > MAX_LONG_NAMES) tokens.refuse(`it has ${TOO_MANY_LONG_NAMES}`)
  switch (token) {
    case 'string':
      return tokens.stringIn(text)
    case 'number':
      if (tokens.at - tokens.start > MAX_NUMBER_LENGTH) {
        tokens.refuse(`it has a number of more than ${MAX_NUMBER_LENGTH} characters`)
      }
      return new JsonNumber(text.slice(tokens.start, tokens.at))
    case 'object':
      return restOfObject(tokens, text)
    case 'array': {
      const items: ExactJson[] = []
      for (let next = tokens.next(); next !== 'close'; next = tokens.next()) {
        items.push(valueFrom(next, tokens, text))
      }
      return items
    }
    case 'end':
      return tokens.unexpected('a value')
    default:
      return token === 'null' ? null : token === 'true'
  }
}

function restOfObject(tokens: JsonTokenizer, text: string): ExactObject {
  let object: Record<string, ExactJson> = {}
  while (tokens.next() === 'name') {
    const name = tokens.stringIn(text)
    // An assignment to this name would replace the prototype; later ones find the own property.
    if (name === '__proto__' && !Object.hasOwn(object, name)) object = { ...object, [name]: null }
    object[name] = valueFrom(tokens.next(), tokens, text)
  }
  return object
}
