import { exactText, parseExactJson } from '../../base/json/exact-json.ts'
import { MAX_NESTED } from '../../base/json/json.ts'
import { JsonFault, JsonTokenizer, type Token } from '../../base/json/json-tokenizer.ts'

// Finds the values at a path such as `items.0.sku`. A filter does this for each record, so the rest
// of the JSON is only checked, and not built.

/** What is left of a path. Undefined stands for its end. */
export interface JsonPath {
  /** All that is left, since the name of a member may have dots. */
  readonly whole: string
  readonly first: string
  /** The item of a list that `first` names. Without one, all items count. */
  readonly index: number | undefined
  readonly rest: JsonPath | undefined
}

const CONTAINER = /^\s*[[{]/
const NONE: readonly string[] = []

export function jsonPathOf(whole: string): JsonPath | undefined {
  if (whole === '') return undefined
  const [first = ''] = whole.split('.', 1)
  const index = /^\d+$/.test(first) ? Number(first) : undefined
  return { whole, first, index, rest: jsonPathOf(whole.slice(first.length + 1)) }
}

/**
 * Returns the texts at a path, or none if the text is no JSON. A string loses its quotes, a list
 * gives its items, and null counts as missing.
 */
export function textsAt(json: string, path: JsonPath | undefined): readonly string[] {
  // This test saves texts that are clearly not JSON the cost of an exception.
  if (path !== undefined && !CONTAINER.test(json)) return NONE
  const tokens = JsonTokenizer.ofText(json, MAX_NESTED)
  try {
    const texts = inValue(tokens.next(), tokens, json, path)
    return tokens.hasMore() ? NONE : texts
  } catch (error) {
    if (error instanceof JsonFault || error instanceof SyntaxError) return NONE
    throw error
  }
}

/** Reads the value that begins with this token. */
function inValue(
  token: Token,
  tokens: JsonTokenizer,
  json: string,
  path: JsonPath | undefined,
): readonly string[] {
  if (token === 'array') return inList(tokens, json, path)
  if (token === 'object' && path !== undefined) return inObject(tokens, json, path)
  if (path !== undefined || token === 'null' || token === 'end') return NONE
  if (token === 'string') return [tokens.stringIn(json)]
  const { start } = tokens
  skip(token, tokens)
  const text = json.slice(start, tokens.at)
  return [token === 'object' ? exactText(parseExactJson(text)) : text]
}

function inList(tokens: JsonTokenizer, json: string, path: JsonPath | undefined) {
  const index = path?.index
  const inner = index === undefined ? path : path?.rest
  const texts: string[] = []
  for (let at = 0, token = tokens.next(); token !== 'close'; at++, token = tokens.next()) {
    if (at !== (index ?? at)) skip(token, tokens)
    else for (const text of inValue(token, tokens, json, inner)) texts.push(text)
  }
  return texts
}

/** Of members with the same name the last one counts, as for `JSON.parse`. */
function inObject(tokens: JsonTokenizer, json: string, path: JsonPath) {
  let ofWhole: readonly string[] | undefined
  let ofFirst = NONE
  while (tokens.next() === 'name') {
    const name = tokens.stringIn(json)
    const token = tokens.next()
    if (name === path.whole) ofWhole = inValue(token, tokens, json, undefined)
    else if (name === path.first) ofFirst = inValue(token, tokens, json, path.rest)
    else skip(token, tokens)
  }
  return ofWhole ?? ofFirst
}

function skip(token: Token, tokens: JsonTokenizer): void {
  if (token === 'object' || token === 'array') tokens.skipTo(tokens.depth - 1)
}
