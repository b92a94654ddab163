import { errorText } from '../../../base/error-text.ts'
import { withoutLayout } from '../../../base/json/json.ts'
import { MAX_LINE_MIB, MIB } from '../lines.ts'
import { ToolFailure } from '../tool-failure.ts'
import { lineBreaksIn, shown } from './text.ts'

/** Valid JSON as text, in which numbers have all their digits. */
export interface JsonValue {
  readonly text: string
  /** Where it begins. */
  readonly line: number
}

/**
 * Returns the values of JSON Lines, or of any other sequence of JSON values. With `splitsArray`, an
 * input that is an array stands for its elements. Holds one value at a time. Throws `ToolFailure`,
 * after the values before the fault.
 */
export async function* jsonValues(
  chunks: AsyncIterable<string>,
  splitsArray: boolean,
): AsyncGenerator<Iterable<JsonValue>> {
  const splitter = new Splitter(splitsArray)
  for await (const chunk of chunks) yield splitter.values(chunk)
  yield splitter.end()
}

/** Throws `ToolFailure` unless the text, which begins in `line`, is JSON. */
export function checkJson(text: string, line: number): void {
  try {
    JSON.parse(text)
  } catch (error) {
    const message = errorText(error)
    const position = Number(/ at position (\d+)/.exec(message)?.[1] ?? 0)
    const before = text.slice(0, position).trimEnd()
    const breaks = lineBreaksIn(position < text.length ? text.slice(0, position) : before)
    const cause = causeOf(text, message.replace(/( in JSON)? at position.*/s, ''))
    const isExact = position > 0 || lineBreaksIn(text.trimEnd()) === 0
    const place = isExact ? `line ${line + breaks}` : `the value that begins in line ${line}`
    throw new ToolFailure(`${place} is not JSON: ${cause}`)
  }
}

function causeOf(text: string, message: string): string {
  if (/^(\/|#)/.test(text)) return 'it is a comment, which JSON does not have'
  if (text.startsWith('```')) return 'it is a code fence of Markdown'
  if (!/^[[{"]/.test(text)) return `it begins with ${shown(text)}`
  return message.replace(/ is not valid JSON$/, '').replace(/\p{Cc}+/gu, ' ')
}

/** What may come next between values. */
type Expected = 'first' | 'value' | 'first element' | 'element' | 'comma' | 'nothing'

const LAYOUT = ' \t\r\n\ufeff'
const AFTER_WORD = `${LAYOUT},]`
const BEFORE_OBJECT = ',:['
const LINE_BREAK = /[\r\n]/g
const STRING_STOP = /["\\\r\n]/g

/** Finds where values begin and end. Whether they are valid is left to `JSON.parse`. */
class Splitter {
  #expected: Expected
  #line = 1
  #lastWasReturn = false
  /** The value in progress, as far as earlier chunks had it. */
  #text: string | undefined
  #firstLine = 1
  /** A number, string or word outside an array fills its line: `12 apples` is not two values. */
  #isWholeLine = false
  #depth = 0
  #isInString = false
  #isEscaped = false
  #previous = ''

  constructor(splitsArray: boolean) {
    this.#expected = splitsArray ? 'first' : 'value'
  }

  *values(chunk: string): Generator<JsonValue> {
    for (let at = 0; at < chunk.length; ) {
      if (this.#text === undefined && !this.#begins(chunk.charAt(at))) {
        at++
        continue
      }
      const end = this.#endIn(chunk, at)
      this.#text = (this.#text ?? '') + chunk.slice(at, end)
      if (this.#text.length > MAX_LINE_MIB * MIB) {
        throw new ToolFailure(
          `the value that begins in line ${this.#firstLine} is larger than ${MAX_LINE_MIB} MiB`,
        )
      }
      if (end === undefined) return
      yield this.#finish(this.#text)
      at = end
    }
  }

  *end(): Generator<JsonValue> {
    const isInArray = this.#expected.endsWith('element') || this.#expected === 'comma'
    // A number that is cut off would still be one.
    if (this.#text !== undefined && !isInArray) yield this.#finish(this.#text)
    if (isInArray) {
      const line = this.#line + lineBreaksIn(this.#text ?? '')
      throw new ToolFailure(`the array has no end in line ${line}; is the file cut off?`)
    }
  }

  /** Takes a character between values, and reports whether a value begins with it. */
  #begins(character: string): boolean {
    if (character === '\r' || (character === '\n' && !this.#lastWasReturn)) this.#line++
    this.#lastWasReturn = character === '\r'
    if (LAYOUT.includes(character)) return false
    const expected = this.#expected
    if (expected === 'nothing') {
      throw new ToolFailure(
        `line ${this.#line} goes on after the end of the array; if each line is a record, use --format jsonl`,
      )
    }
    if (expected === 'first' && character === '[') this.#expected = 'first element'
    // Also after a comma, which editors leave behind the last element.
    else if (character === ']' && expected !== 'first' && expected !== 'value') {
      this.#expected = 'nothing'
    } else if (expected === 'comma' && character === ',') this.#expected = 'element'
    else if (expected === 'comma' || character === ',' || character === ']') {
      const cause = expected === 'comma' ? 'a comma is missing' : `a stray "${character}"`
      const what = character === ',' ? 'a comma is out of place' : cause
      throw new ToolFailure(`line ${this.#line} is not JSON: ${what}`)
    } else {
      if (expected === 'first') this.#expected = 'value'
      this.#isWholeLine = this.#expected === 'value' && character !== '{' && character !== '['
      this.#firstLine = this.#line
      this.#previous = ','
      return true
    }
    return false
  }

  /** Returns the index after the value, or undefined if it goes on in the next chunk. */
  #endIn(chunk: string, start: number): number | undefined {
    if (this.#isWholeLine) {
      LINE_BREAK.lastIndex = start
      return LINE_BREAK.test(chunk) ? LINE_BREAK.lastIndex - 1 : undefined
    }
    for (let at = start; at < chunk.length; at++) {
      if (this.#isEscaped) {
        this.#isEscaped = false
      } else if (this.#isInString) {
        STRING_STOP.lastIndex = at
        if (!STRING_STOP.test(chunk)) return undefined
        at = STRING_STOP.lastIndex - 1
        const stop = chunk.charAt(at)
        if (stop === '\r' || stop === '\n') return at
        this.#isEscaped = stop === '\\'
        this.#isInString = this.#isEscaped
        if (!this.#isInString && this.#depth === 0) return at + 1
      } else {
        const character = chunk.charAt(at)
        if (this.#depth === 0 && AFTER_WORD.includes(character)) return at
        // The line before lacks its end. It must not swallow the rest of the input.
        if (character === '{' && !BEFORE_OBJECT.includes(this.#previous)) return at
        if (character === '"') this.#isInString = true
        else if (character === '{' || character === '[') this.#depth++
        else if ((character === '}' || character === ']') && --this.#depth <= 0) return at + 1
        if (character > ' ') this.#previous = character
      }
    }
    return undefined
  }

  #finish(text: string): JsonValue {
    const line = this.#firstLine
    checkJson(text, line)
    const breaks = lineBreaksIn(text)
    const isElement = this.#expected !== 'value'
    this.#line += breaks
    this.#text = undefined
    if (isElement) this.#expected = 'comma'
    return { text: isElement || breaks > 0 ? withoutLayout(text) : text.trimEnd(), line }
  }
}
