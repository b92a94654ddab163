/** Where a valid JSON value stands in a body. */
export interface Span {
  readonly start: number
  readonly end: number
  /** The number of the line in which it begins. */
  readonly line: number
  /** The number of values in it, which says how long it takes to take it apart. */
  readonly valueCount: number
}

/** The message is the cause alone. */
export class JsonFault extends Error {
  override readonly name = 'JsonFault'
  readonly at: number
  readonly line: number
  /** Where the record with the fault begins. Undefined between records. */
  readonly recordLine: number | undefined

  constructor(cause: string, at: number, line: number, recordLine: number | undefined) {
    super(cause)
    this.at = at
    this.line = line
    this.recordLine = recordLine
  }
}

const MAX_DEPTH = 10_000

const TAB = 0x09
const LF = 0x0a
const CR = 0x0d
const SPACE = 0x20
const QUOTE = 0x22
const PLUS = 0x2b
const COMMA = 0x2c
const MINUS = 0x2d
const DOT = 0x2e
const ZERO = 0x30
const NINE = 0x39
const COLON = 0x3a
const OPEN_ARRAY = 0x5b
const BACKSLASH = 0x5c
const CLOSE_ARRAY = 0x5d
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d
/** Stands for the byte after the last. */
const END = -1
const SMALL_E = 0x65
const SMALL_U = 0x75
/** Makes a letter small. */
const CASE_BIT = 0x20
const ESCAPES: ReadonlySet<number> = new Set(Buffer.from('"\\/bfnrt'))
const WORDS = new Map(['true', 'false', 'null'].map((word) => [word.charCodeAt(0), word]))
const BYTE_ORDER_MARK = '\xef\xbb\xbf'

type Expected =
  | 'rest of string'
  | 'rest of name'
  | 'value'
  | 'value or ]'
  | 'name'
  | 'name or }'
  | ':'
  | ', or end'
  | 'nothing'

/**
 * Checks a sequence of JSON values in UTF-8, and finds where they are. Unlike `JSON.parse` it
 * builds nothing, and can stop anywhere but in a number: a client decides how much there is.
 */
export class JsonSplitter {
  readonly #bytes: Buffer
  /** The bytes that close the open arrays and objects. */
  readonly #open: number[] = []
  /** Whether it may be one array of records. Only until the first value begins. */
  #splitsArray: boolean
  #isArray = false
  #at = 0
  #limit = 0
  #line = 1
  #recordLine = 1
  #expected: Expected = 'value'
  #recordStart: number | undefined
  #valueCount = 0

  constructor(bytes: Buffer, splitsArray: boolean) {
    this.#bytes = bytes
    this.#splitsArray = splitsArray
  }

  /** True if the input is one array, whose elements are the records. */
  get isArray(): boolean {
    return this.#isArray
  }

  get isDone(): boolean {
    return this.#at >= this.#bytes.length
  }

  /** Goes on for about `count` bytes, and adds the records that end there. Throws `JsonFault`. */
  scan(count: number, spans: Span[]): void {
    const bytes = this.#bytes
    const limit = Math.min(bytes.length, this.#at + count)
    this.#limit = limit
    while (this.#at < limit) {
      const byte = bytes[this.#at] ?? END
      if (byte <= SPACE && isLayout(byte) && !this.#isInString) this.#layout(byte)
      else if (this.#take(byte)) this.#valueEnded(spans)
    }
    if (this.isDone && this.#isInString) this.#refuse('a string has no end')
    if (this.isDone && this.#open.length > 0) this.#refuse('it has no end; is it cut off?')
  }

  get #isInString(): boolean {
    return this.#expected === 'rest of string' || this.#expected === 'rest of name'
  }

  #layout(byte: number): void {
    this.#at++
    if (byte === LF || (byte === CR && this.#next !== LF)) this.#line++
  }

  /** Takes the token that begins with this byte, and reports whether a value ends with it. */
  #take(byte: number): boolean {
    switch (this.#expected) {
      case 'value':
        return this.#value(byte)
      case 'value or ]':
        return byte === CLOSE_ARRAY ? this.#close() : this.#value(byte)
      case 'name':
        return this.#name(byte)
      case 'name or }':
        return byte === CLOSE_OBJECT ? this.#close() : this.#name(byte)
      case ':':
        return byte === COLON ? this.#sign('value') : this.#unexpected('a colon')
      case ', or end':
        return this.#afterValue(byte)
      case 'rest of string':
        return this.#restOfString()
      case 'rest of name':
        return this.#restOfName()
      default:
        return this.#refuse('more follows the array; if each line is a record, use format=jsonl')
    }
  }

  get #isBetweenRecords(): boolean {
    return this.#open.length === (this.isArray ? 1 : 0)
  }

  #value(byte: number): boolean {
    if (this.#splitsArray) this.#isArray = byte === OPEN_ARRAY
    this.#splitsArray = false
    if (this.#isBetweenRecords) {
      // Of files that were joined.
      if (byte === 0xef && this.#skip(BYTE_ORDER_MARK)) return false
      this.#recordStart = this.#at
      this.#recordLine = this.#line
      this.#valueCount = 0
    }
    this.#valueCount++
    if (byte === OPEN_OBJECT) return this.#begin(CLOSE_OBJECT, 'name or }')
    if (byte === OPEN_ARRAY) return this.#begin(CLOSE_ARRAY, 'value or ]')
    if (byte === QUOTE) return this.#sign('rest of string') || this.#restOfString()
    if (byte === MINUS || isDigit(byte)) this.#number()
    else if (!this.#skip(WORDS.get(byte))) this.#unexpected('a value')
    if (this.#open.length === 0) this.#endOfLine()
    return true
  }

  #name(byte: number): boolean {
    if (byte !== QUOTE) this.#unexpected('a name in double quotes')
    return this.#sign('rest of name') || this.#restOfName()
  }

  #restOfName(): boolean {
    if (this.#string()) this.#expected = ':'
    return false
  }

  #restOfString(): boolean {
    if (!this.#string()) return false
    if (this.#open.length === 0) this.#endOfLine()
    return true
  }

  #afterValue(byte: number): boolean {
    const closing = this.#open[this.#open.length - 1]
    if (byte === closing) return this.#close()
    if (byte !== COMMA) this.#unexpected(`a comma or ${String.fromCharCode(closing ?? 0)}`)
    if (closing === CLOSE_OBJECT) return this.#sign('name')
    // Editors leave a comma behind the last record.
    return this.#sign(this.#isBetweenRecords ? 'value or ]' : 'value')
  }

  #sign(next: Expected): boolean {
    this.#at++
    this.#expected = next
    return false
  }

  #begin(closing: number, next: Expected): boolean {
    if (this.#open.push(closing) > MAX_DEPTH) this.#refuse(`it has more than ${MAX_DEPTH} levels`)
    return this.#sign(next)
  }

  #close(): boolean {
    this.#at++
    this.#open.pop()
    return true
  }

  #valueEnded(spans: Span[]): void {
    const start = this.#recordStart
    if (start !== undefined && this.#isBetweenRecords) {
      spans.push({ start, end: this.#at, line: this.#recordLine, valueCount: this.#valueCount })
      this.#recordStart = undefined
    }
    if (this.#open.length > 0) this.#expected = ', or end'
    else this.#expected = this.isArray ? 'nothing' : 'value'
  }

  /** Goes on in a string, and reports whether it has reached the end. */
  #string(): boolean {
    const bytes = this.#bytes
    const limit = this.#limit
    let at = this.#at
    for (let byte = bytes[at] ?? END; byte !== QUOTE; byte = bytes[at] ?? END) {
      if (byte < SPACE) {
        this.#at = at
        const isOpen = byte === END || byte === LF || byte === CR
        this.#refuse(isOpen ? 'a string has no end' : 'a string has a control character')
      }
      at += byte === BACKSLASH ? this.#escapeLength(at) : 1
      if (at >= limit) {
        this.#at = at
        return false
      }
    }
    this.#at = at + 1
    return true
  }

  #escapeLength(at: number): number {
    const bytes = this.#bytes
    const byte = bytes[at + 1] ?? END
    if (ESCAPES.has(byte)) return 2
    const isHexAt = (offset: number) => isHex(bytes[at + offset] ?? END)
    if (byte === SMALL_U && isHexAt(2) && isHexAt(3) && isHexAt(4) && isHexAt(5)) return 6
    this.#at = at
    return this.#refuse('a string has a backslash that is not doubled')
  }

  #number(): void {
    if (this.#next === MINUS) this.#at++
    if (this.#next === ZERO) this.#at++
    else this.#digits()
    if (this.#next === DOT) {
      this.#at++
      this.#digits()
    }
    if ((this.#next | CASE_BIT) !== SMALL_E) return
    this.#at++
    if (this.#next === PLUS || this.#next === MINUS) this.#at++
    this.#digits()
  }

  #digits(): void {
    if (!isDigit(this.#next)) this.#unexpected('a digit')
    while (isDigit(this.#next)) this.#at++
  }

  /** A number, string or word outside an array fills its line: `12 34` is not two values. */
  #endOfLine(): void {
    const end = this.#at
    while (this.#next === SPACE || this.#next === TAB) this.#at++
    const next = this.#next
    if (next !== END && next !== LF && next !== CR) this.#unexpected('the end of the line')
    this.#at = end
  }

  get #next(): number {
    return this.#bytes[this.#at] ?? END
  }

  /** Reports whether the text was next. It has a character for each byte. */
  #skip(text: string | undefined): boolean {
    if (text === undefined) return false
    for (let index = 0; index < text.length; index++) {
      if (this.#bytes[this.#at + index] !== text.charCodeAt(index)) return false
    }
    this.#at += text.length
    return true
  }

  #unexpected(expected: string): never {
    const [found = ''] = this.#bytes.toString('utf8', this.#at, this.#at + 20).split(/[\r\n]/)
    if (/^(\/[/*]|#)/.test(found)) this.#refuse('it has a comment, which JSON does not allow')
    if (found.startsWith('```')) this.#refuse('it is a code fence of Markdown')
    const place = found === '' ? 'at the end' : `before ${JSON.stringify(found)}`
    return this.#refuse(`${expected} is expected ${place}`)
  }

  #refuse(cause: string): never {
    const recordLine = this.#recordStart === undefined ? undefined : this.#recordLine
    throw new JsonFault(cause, this.#at, this.#line, recordLine)
  }
}

function isLayout(byte: number): boolean {
  return byte === SPACE || byte === LF || byte === CR || byte === TAB
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= NINE
}

function isHex(byte: number): boolean {
  const small = byte | CASE_BIT
  return isDigit(byte) || (small >= 0x61 && small <= 0x66)
}

/** Returns the number of the line with the byte at this index. LF, CRLF and CR end lines. */
export function lineAt(bytes: Buffer, index: number): number {
  let line = 1
  for (let at = 0; at < index; at++) {
    if (bytes[at] === LF || (bytes[at] === CR && bytes[at + 1] !== LF)) line++
  }
  return line
}
