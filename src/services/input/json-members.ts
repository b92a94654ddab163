import { parseJsonString, withoutLayout } from '../../base/json/json.ts'
import { atOnce, endsStep, STEP_LENGTH, type Steps } from '../../base/steps.ts'
import { InputError } from './input-error.ts'

/**
 * Cuts a valid JSON object into its members, each as the text that it has there: `JSON.parse` would
 * round numbers. Undefined for any other value, and for an object with more than `maxMembers`.
 */
export function membersOf(json: string, maxMembers?: number): Map<string, string> | undefined {
  return atOnce(membersInSteps(json, maxMembers))
}

export function* membersInSteps(
  json: string,
  maxMembers = Infinity,
): Steps<Map<string, string> | undefined> {
  const parts = yield* partsOf(json, '{', 2 * maxMembers)
  if (parts === undefined) return undefined
  const members = new Map<string, string>()
  for (let at = 0; at < parts.length; at += 2) {
    members.set(textOf(parts[at] ?? ''), parts[at + 1] ?? '')
    if (endsStep(at / 2)) yield
  }
  return members
}

/** Cuts a valid JSON array into the texts of its elements. Undefined for any other value. */
export function elementsOf(json: string): string[] | undefined {
  return atOnce(elementsInSteps(json))
}

export function elementsInSteps(json: string): Steps<string[] | undefined> {
  return partsOf(json, '[')
}

function* partsOf(json: string, opening: string, maxParts = Infinity): Steps<string[] | undefined> {
  if (!json.trimStart().startsWith(opening)) return undefined
  const cutter = new Cutter(json, json.indexOf(opening) + 1)
  while (!cutter.advance() && cutter.parts.length <= maxParts) yield
  if (cutter.parts.length > maxParts) return undefined
  return cutter.parts[0] === '' ? [] : cutter.parts
}

/**
 * Cuts at the commas and colons of the valid object or array whose content begins at `start`. It
 * avoids the tokenizer, with which the REST Proxy would read a body at 0.7 of the speed.
 */
class Cutter {
  readonly parts: string[] = []
  readonly #json: string
  #start: number
  #at: number
  #depth = 1
  #isInString = false

  constructor(json: string, start: number) {
    this.#json = json
    this.#start = start
    this.#at = start
  }

  /** Scans the next `STEP_LENGTH` characters, and reports whether the value has ended. */
  advance(): boolean {
    const json = this.#json
    const limit = Math.min(json.length, this.#at + STEP_LENGTH)
    for (; this.#depth > 0 && this.#at < limit; this.#at++) {
      if (this.#isInString) this.#takeQuote()
      else this.#take(json[this.#at])
    }
    return this.#depth === 0 || this.#at >= json.length
  }

  #takeQuote(): void {
    const at = this.#json.indexOf('"', this.#at)
    this.#at = at < 0 ? this.#json.length : at
    this.#isInString = isEscaped(this.#json, at)
  }

  #take(character: string | undefined): void {
    if (character === '"') this.#isInString = true
    else if (character === '{' || character === '[') this.#depth++
    else if (character === '}' || character === ']') this.#depth--
    if (this.#depth === 0 || (this.#depth === 1 && (character === ',' || character === ':'))) {
      this.parts.push(this.#json.slice(this.#start, this.#at).trim())
      this.#start = this.#at + 1
    }
  }
}

function isEscaped(json: string, at: number): boolean {
  let backslashes = 0
  while (json[at - 1 - backslashes] === '\\') backslashes++
  return backslashes % 2 === 1
}

function textOf(string: string): string {
  return string.includes('\\') ? parseJsonString(string) : string.slice(1, -1)
}

/** Returns a string as its UTF-8, and any other value as its JSON. Throws `InputError`. */
export function* bytesInSteps(json: string | undefined): Steps<Buffer | null> {
  if (json === undefined || json === 'null') return null
  if (!json.startsWith('"')) return Buffer.from(/[\s\\]/.test(json) ? yield* compact(json) : json)
  const text = textOf(json)
  if (text.length > STEP_LENGTH) yield
  if (/\p{Surrogate}/u.test(text)) {
    throw new InputError('has half of a surrogate pair, which UTF-8 cannot encode')
  }
  return Buffer.from(text)
}

function* compact(json: string): Steps<string> {
  let compacted = ''
  let start = 0
  let isInString = false
  for (let at = 0; at < json.length;) {
    for (const limit = Math.min(json.length, at + STEP_LENGTH); at < limit; at++) {
      if (json[at] === '\\') at++
      else if (json[at] === '"') isInString = !isInString
      if (isInString || at - start < STEP_LENGTH) continue
      compacted += compactPart(json.slice(start, at + 1))
      start = at + 1
    }
    if (at < json.length) yield
  }
  return compacted + compactPart(json.slice(start))
}

/** Removes the whitespace from a piece of JSON that begins and ends outside of strings. */
function compactPart(json: string): string {
  try {
    return withoutLayout(json)
  } catch (error) {
    // The regular expression overflows its stack at some millions of escapes in one string.
    if (!(error instanceof RangeError)) throw error
    throw new InputError('has too many escapes in one string; send the value itself as a string')
  }
}
