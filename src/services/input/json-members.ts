import { withoutLayout } from '../registry/json.ts'
import { InputError } from './input-error.ts'

/**
 * Cuts a valid JSON object into its members, each as the text that it has there: `JSON.parse` would
 * round numbers. Undefined for any other value.
 */
export function membersOf(json: string): Map<string, string> | undefined {
  const parts = partsOf(json, '{')
  if (parts === undefined) return undefined
  const members = new Map<string, string>()
  for (let at = 0; at < parts.length; at += 2) {
    members.set(textOf(parts[at] ?? ''), parts[at + 1] ?? '')
  }
  return members
}

/** The same for an array. */
export function elementsOf(json: string): string[] | undefined {
  return partsOf(json, '[')
}

function partsOf(json: string, opening: string): string[] | undefined {
  if (!json.trimStart().startsWith(opening)) return undefined
  const parts: string[] = []
  let start = json.indexOf(opening) + 1
  let depth = 1
  for (let at = start; depth > 0 && at < json.length; at++) {
    const character = json[at]
    if (character === '"') {
      at = endOfString(json, at)
    } else if (character === '{' || character === '[') depth++
    else if (character === '}' || character === ']') depth--
    if (depth === 0 || (depth === 1 && (character === ',' || character === ':'))) {
      parts.push(json.slice(start, at).trim())
      start = at + 1
    }
  }
  return parts[0] === '' ? [] : parts
}

/** Returns the index of the quote that closes the one at `start`. */
function endOfString(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at >= 0; at = json.indexOf('"', at + 1)) {
    let backslashes = 0
    while (json[at - 1 - backslashes] === '\\') backslashes++
    if (backslashes % 2 === 0) return at
  }
  return json.length
}

function textOf(string: string): string {
  return string.includes('\\') ? JSON.parse(string) : string.slice(1, -1)
}

/** Returns a string as its UTF-8, and any other value as its JSON. Throws `InputError`. */
export function bytesOfJson(json: string | undefined): Buffer | null {
  if (json === undefined || json === 'null') return null
  if (!json.startsWith('"')) return Buffer.from(compact(json))
  const text = textOf(json)
  if (/\p{Surrogate}/u.test(text)) {
    throw new InputError('has half of a surrogate pair, which UTF-8 cannot encode')
  }
  return Buffer.from(text)
}

function compact(json: string): string {
  if (!/[\s\\]/.test(json)) return json
  try {
    return withoutLayout(json)
  } catch (error) {
    // The stack of a regular expression ends at some millions.
    if (!(error instanceof RangeError)) throw error
    throw new InputError('has too many escapes in one string; send the value itself as a string')
  }
}
