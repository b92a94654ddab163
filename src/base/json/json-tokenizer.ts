import { MAX_HASHED_LENGTH } from '../long-names.ts'

/** `close` ends an object or array. After `pause`, the caller must call `allow` or `feed`. */
export type Token =
  | 'object'
  | 'array'
  | 'close'
  | 'name'
  | 'string'
  | 'number'
  | 'true'
  | 'false'
  | 'null'
  | 'pause'
  | 'end'

/** A syntax error. Its message has no position, and quotes no data, since it may be logged. */
export class JsonFault extends Error {
  override readonly name = 'JsonFault'
  readonly line: number
  readonly column: number

  constructor(cause: string, line: number, column: number) {
    super(cause)
    this.line = line
    this.column = column
  }

  /** Returns the cause and its position, for a message about the record that begins in `line`. */
  inRecordAt(line: number): string {
    const where = line === this.line ? '' : `in line ${this.line}, `
    return `${where}${this.message} (column ${this.column})`
  }
}

const TAB = 0x09
const LF = 0x0a
const CR = 0x0d
const SPACE = 0x20
const QUOTE = 0x22
const STAR = 0x2a
const PLUS = 0x2b
const COMMA = 0x2c
const MINUS = 0x2d
const DOT = 0x2e
const SLASH = 0x2f
const ZERO = 0x30
const NINE = 0x39
const COLON = 0x3a
const OPEN_ARRAY = 0x5b
const BACKSLASH = 0x5c
const CLOSE_ARRAY = 0x5d
const SMALL_E = 0x65
const SMALL_U = 0x75
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d
/** Stands for the byte after the last. */
const END = -1
/** Setting this bit turns an ASCII letter into lower case. */
const CASE_BIT = 0x20
const ESCAPES: ReadonlySet<number> = new Set(Buffer.from('"\\/bfnrt'))
const BYTE_ORDER_MARK = '\xef\xbb\xbf'
const BEYOND_LATIN1 = /[\u0100-\uffff]/

type Expected = 'value' | 'value or ]' | 'name' | 'name or }' | ':' | ', or end'

/**
 * Checks a sequence of JSON values, and returns their tokens one by one. Unlike `JSON.parse` it
 * builds nothing, and can stop anywhere but in a number: a client decides how much there is. It
 * leaves it to the caller to check that bytes are UTF-8. Its methods throw `JsonFault`.
 */
export class JsonTokenizer {
  /** Where the last token begins and ends, with its quotes. */
  start = 0
  at = 0
  line = 1
  /** The number of JSON values that have begun so far. */
  valueCount = 0
  /** The number of complete names so far that are longer than `MAX_HASHED_LENGTH`. */
  longNameCount = 0
  layoutBytes = 0
  allowsComments = false
  /**
   * The depth at which values are the records of a file. There, byte order marks (from joined
   * files) and a trailing comma (from editors) are accepted.
   */
  recordDepth = -1
  readonly #maxDepth: number
  /** The bytes that close the open arrays and objects. */
  readonly #open: number[] = []
  #bytes: Buffer
  #isText = false
  #isLast = true
  #limit: number
  #expected: Expected = 'value'
  #unfinished: 'name' | 'string' | undefined
  /** Where the current line begins in `#bytes`, and how many columns it had in earlier parts. */
  #lineStart = 0
  #earlierColumns = 0
  #followsReturn = false

  constructor(bytes: Buffer, maxDepth: number) {
    this.#bytes = bytes
    this.#limit = bytes.length
    this.#maxDepth = maxDepth
  }

  /** Creates a tokenizer whose positions are indexes into `text`. Skips a byte order mark. */
  static ofText(text: string, maxDepth: number): JsonTokenizer {
    const bytes = Buffer.from(text, 'latin1')
    for (let at = text.search(BEYOND_LATIN1); at >= 0 && at < text.length; at++) {
      if (text.charCodeAt(at) > 0xff) bytes[at] = 0xff
    }
    const tokens = new JsonTokenizer(bytes, maxDepth)
    tokens.#isText = true
    if (text.charCodeAt(0) === 0xfeff) tokens.at = 1
    return tokens
  }

  /** The number of objects and arrays that are open. */
  get depth(): number {
    return this.#open.length
  }

  /** Whether the tokenizer has paused in the middle of a name or a string. */
  get isInString(): boolean {
    return this.#unfinished !== undefined
  }

  get isDone(): boolean {
    return this.at >= this.#bytes.length
  }

  /** Makes the tokenizer pause after about this many more bytes. */
  allow(count: number): void {
    this.#limit = Math.min(this.#bytes.length, this.at + count)
  }

  /**
   * Supplies the next part of the input once `isDone` is true. Positions start at 0 again. All
   * parts but the last must end with a line break, a comma or a closing bracket.
   */
  feed(bytes: Buffer, isLast: boolean): void {
    this.#earlierColumns = this.#column - 1
    if (this.at > 0) this.#followsReturn = this.#bytes[this.at - 1] === CR
    this.#bytes = bytes
    this.#isLast = isLast
    this.#limit = bytes.length
    this.start = this.at = this.#lineStart = 0
  }

  next(): Token {
    if (this.#unfinished !== undefined) return this.#string(this.#unfinished)
    for (;;) {
      const byte = this.#afterLayout()
      if (byte === END) return this.#stop()
      this.start = this.at
      switch (this.#expected) {
        case 'value':
          return this.#value(byte)
        case ':':
          if (byte !== COLON) this.unexpected('a colon')
          this.at++
          this.#expected = 'value'
          break
        case ', or end':
          if (byte === this.#open[this.#open.length - 1]) return this.#close()
          this.#comma(byte)
          break
        case 'name':
          return this.#name(byte)
        case 'name or }':
          return byte === CLOSE_OBJECT ? this.#close() : this.#name(byte)
        default:
          return byte === CLOSE_ARRAY ? this.#close() : this.#value(byte)
      }
    }
  }

  /** Skips tokens until at most `depth` containers are open. The tokenizer must not pause. */
  skipTo(depth: number): void {
    while (this.depth > depth) this.next()
  }

  /** Returns the decoded value of the last name or string. `text` is the tokenizer's input. */
  stringIn(text: string): string {
    const written = text.slice(this.start + 1, this.at - 1)
    return written.includes('\\') ? JSON.parse(text.slice(this.start, this.at)) : written
  }

  /** Skips whitespace, and reports whether anything else follows before the next pause. */
  hasMore(): boolean {
    return this.#afterLayout() !== END
  }

  /** Throws unless only blanks follow in this line. */
  endOfLine(): void {
    const end = this.at
    while (this.#next === SPACE || this.#next === TAB) this.at++
    const next = this.#next
    if (next !== END && next !== LF && next !== CR) this.unexpected('the end of the line')
    this.at = end
  }

  unexpected(expected: string): never {
    const found = this.#bytes.toString('latin1', this.at, this.at + 3)
    if (/^(\/[/*]|#)/.test(found) && !this.allowsComments) {
      this.refuse('it has a comment, which JSON does not allow')
    }
    if (found === '```') this.refuse('it is a code fence of Markdown')
    if (found === '') this.refuse(`${expected} is expected at the end`)
    // People do not see control and non-ASCII characters, or take them for quotes and blanks.
    const isHidden = /^[^\r\n -~]/.test(found)
    return this.refuse(`${expected} is expected${isHidden ? ', not a special character' : ''}`)
  }

  refuse(cause: string): never {
    throw new JsonFault(cause, this.line, this.#column)
  }

  get #column(): number {
    let column = this.#earlierColumns + 1
    for (let at = this.#lineStart; at < this.at; at++) {
      if (this.#isText || (this.#bytes[at]! & 0xc0) !== 0x80) column++
    }
    return column
  }

  get #next(): number {
    return this.at < this.#bytes.length ? this.#bytes[this.at]! : END
  }

  /** Returns the next byte that is not whitespace or a comment, or `END` at the limit. */
  #afterLayout(): number {
    while (this.at < this.#limit) {
      const byte = this.#bytes[this.at]!
      if (byte > SPACE && byte !== SLASH && byte !== 0xef) return byte
      if (!this.#skipLayout(byte)) return byte
    }
    return END
  }

  #skipLayout(byte: number): boolean {
    if (byte === SLASH) return this.allowsComments && this.#skipComment()
    if (byte === 0xef) return this.depth <= this.recordDepth && this.#skip(BYTE_ORDER_MARK)
    if (byte !== SPACE && byte !== LF && byte !== CR && byte !== TAB) return false
    this.layoutBytes++
    this.#pass(byte)
    return true
  }

  /** Moves past one byte, and counts lines. LF, CRLF and CR each end a line. */
  #pass(byte: number): void {
    const at = this.at++
    if (byte !== LF && byte !== CR) return
    const followsReturn = at === 0 ? this.#followsReturn : this.#bytes[at - 1] === CR
    if (byte === CR || !followsReturn) this.line++
    this.#lineStart = this.at
    this.#earlierColumns = 0
  }

  #skipComment(): boolean {
    const kind = this.#bytes[this.at + 1]
    if (kind === SLASH) {
      while (this.#next !== END && this.#next !== LF && this.#next !== CR) this.at++
    } else if (kind === STAR) {
      const end = this.#bytes.indexOf('*/', this.at + 2)
      if (end < 0) this.refuse('a comment has no end')
      while (this.at < end + 2) this.#pass(this.#next)
    }
    return kind === SLASH || kind === STAR
  }

  #stop(): Token {
    if (!this.isDone || !this.#isLast) return 'pause'
    if (this.isInString) this.refuse('a string has no end')
    return this.depth > 0 ? this.refuse('it has no end; is it cut off?') : 'end'
  }

  #comma(byte: number): void {
    const isInObject = this.#open[this.#open.length - 1] === CLOSE_OBJECT
    if (byte !== COMMA) this.unexpected(isInObject ? 'a comma or }' : 'a comma or ]')
    this.at++
    if (isInObject) this.#expected = 'name'
    else this.#expected = this.depth === this.recordDepth ? 'value or ]' : 'value'
  }

  #name(byte: number): Token {
    if (byte !== QUOTE) this.unexpected('a name in double quotes')
    this.#expected = ':'
    return this.#beginString('name')
  }

  #value(byte: number): Token {
    this.valueCount++
    this.#expected = this.#open.length > 0 ? ', or end' : 'value'
    if (byte === QUOTE) return this.#beginString('string')
    if (byte === MINUS || isDigit(byte)) return this.#number()
    if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) return this.#begin(byte === OPEN_OBJECT)
    const word = byte === 0x74 ? 'true' : byte === 0x66 ? 'false' : 'null'
    return this.#skip(word) ? word : this.unexpected('a value')
  }

  #begin(isObject: boolean): Token {
    if (this.depth >= this.#maxDepth) this.refuse(`it is nested more than ${this.#maxDepth} deep`)
    this.#open.push(isObject ? CLOSE_OBJECT : CLOSE_ARRAY)
    this.at++
    this.#expected = isObject ? 'name or }' : 'value or ]'
    return isObject ? 'object' : 'array'
  }

  #close(): Token {
    this.at++
    this.#open.pop()
    this.#expected = this.#open.length > 0 ? ', or end' : 'value'
    return 'close'
  }

  #beginString(token: 'name' | 'string'): Token {
    this.at++
    return this.#string(token)
  }

  #string(token: 'name' | 'string'): Token {
    const hasEnded = this.#checkString()
    this.#unfinished = hasEnded ? undefined : token
    if (!hasEnded) return this.#stop()
    if (token === 'name' && this.at - this.start - 2 > MAX_HASHED_LENGTH) this.longNameCount++
    return token
  }

  /** Scans more of the current string, and reports whether its closing quote was reached. */
  #checkString(): boolean {
    const bytes = this.#bytes
    const limit = this.#limit
    let at = this.at
    while (at < limit) {
      const byte = bytes[at]!
      if (byte === QUOTE) {
        this.at = at + 1
        return true
      }
      at += byte === BACKSLASH || byte < SPACE ? this.#escapeLength(at) : 1
    }
    this.at = at
    return false
  }

  #escapeLength(at: number): number {
    const bytes = this.#bytes
    this.at = at
    if (bytes[at] === LF || bytes[at] === CR) this.refuse('a string has no end')
    if (bytes[at] !== BACKSLASH) this.refuse('a string has a control character')
    const byte = bytes[at + 1] ?? END
    if (ESCAPES.has(byte)) return 2
    const isHexAt = (offset: number) => isHex(bytes[at + offset] ?? END)
    if (byte === SMALL_U && isHexAt(2) && isHexAt(3) && isHexAt(4) && isHexAt(5)) return 6
    return this.refuse('a string has a backslash that is not doubled')
  }

  #number(): Token {
    if (this.#next === MINUS) this.at++
    if (this.#next === ZERO) this.at++
    else this.#digits()
    if (this.#next === DOT) {
      this.at++
      this.#digits()
    }
    if ((this.#next | CASE_BIT) !== SMALL_E) return 'number'
    this.at++
    if (this.#next === PLUS || this.#next === MINUS) this.at++
    this.#digits()
    return 'number'
  }

  #digits(): void {
    const bytes = this.#bytes
    let at = this.at
    while (at < bytes.length && isDigit(bytes[at]!)) at++
    if (at === this.at) this.unexpected('a digit')
    this.at = at
  }

  /** Skips `text`, which has one character per byte, if it comes next. Reports whether it did. */
  #skip(text: string): boolean {
    for (let index = 0; index < text.length; index++) {
      if (this.#bytes[this.at + index] !== text.charCodeAt(index)) return false
    }
    this.at += text.length
    return true
  }
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= NINE
}

function isHex(byte: number): boolean {
  const small = byte | CASE_BIT
  return isDigit(byte) || (small >= 0x61 && small <= 0x66)
}
