import { type ExactJson, parseExactJson } from '../../base/json/exact-json.ts'

const ESCAPE = /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g
/** Matches an escaped backslash, or the code of a character, which may be a surrogate pair. */
const CODE = /\\\\|\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|\\u[\da-f]{4}/gi
const STAYS_ESCAPED = /[\p{C}\p{Z}"\\]/u
const LETTERS: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }

/** Returns the object, list, string or number in a text, or else null. */
export function jsonIn(text: string): ExactJson {
  // This test saves texts that are clearly not JSON the cost of an exception.
  if (!/^\s*[[{"\d-]/.test(text)) return null
  try {
    return parseExactJson(text)
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
}

/** Replaces each escape of JSON with the character that it stands for. */
export function unescaped(text: string): string {
  if (!text.includes('\\')) return text
  return text.replace(ESCAPE, (found) =>
    found.length > 2
      ? String.fromCharCode(Number.parseInt(found.slice(2), 16))
      : (LETTERS[found.slice(1)] ?? found.slice(1)),
  )
}

/**
 * Returns equal JSON with visible characters in place of their codes: Python writes ü as `\u00fc`.
 * Any other text stays as it is.
 */
export function readableJson(text: string): string {
  if (!text.includes('\\u') || jsonIn(text) === null) return text
  return text.replace(CODE, (code) => {
    const character = unescaped(code)
    return STAYS_ESCAPED.test(character) ? code : character
  })
}
