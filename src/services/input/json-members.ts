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
    members.set(JSON.parse(parts[at] ?? ''), parts[at + 1] ?? '')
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
      for (at++; at < json.length && json[at] !== '"'; at++) if (json[at] === '\\') at++
    } else if (character === '{' || character === '[') depth++
    else if (character === '}' || character === ']') depth--
    if (depth === 0 || (depth === 1 && (character === ',' || character === ':'))) {
      parts.push(json.slice(start, at).trim())
      start = at + 1
    }
  }
  return parts[0] === '' ? [] : parts
}

/** Returns a string as its UTF-8, and any other value as its JSON. Throws `InputError`. */
export function bytesOfJson(json: string | undefined): Buffer | null {
  if (json === undefined || json === 'null') return null
  if (!json.startsWith('"')) return Buffer.from(withoutLayout(json))
  const text: string = JSON.parse(json)
  if (/\p{Surrogate}/u.test(text)) {
    throw new InputError('has half of a surrogate pair, which UTF-8 cannot encode')
  }
  return Buffer.from(text)
}
