import { JsonTokenizer } from './json-tokenizer.ts'

/** Where a valid JSON value stands in the bytes. */
export interface Span {
  /** The position of the value's first byte, or 0 if it began in an earlier part of the input. */
  readonly start: number
  readonly end: number
  /** The number of the line in which the value begins. */
  readonly line: number
  /** The number of JSON values that the span contains, as a measure of the time to parse it. */
  readonly valueCount: number
}

export interface Splitting {
  /** Whether the elements of a top-level array are the records, instead of the array itself. */
  readonly splitsArray: boolean
  /** The option that error messages suggest for input with one record in each line. */
  readonly linesOption?: string
  readonly maxDepth?: number
}

const MAX_DEPTH = 10_000

/** Checks a sequence of JSON values in UTF-8, the records, and finds where they are. */
export class JsonSplitter {
  /** True if the input is one array, whose elements are the records. */
  isArray = false
  /** Where the unfinished or invalid record begins. Undefined between records. */
  recordStart: number | undefined
  recordLine: number | undefined
  readonly #tokens: JsonTokenizer
  readonly #splitting: Splitting
  /** The number of JSON values before the current record. */
  #counted = 0

  constructor(bytes: Buffer, splitting: Splitting) {
    this.#tokens = new JsonTokenizer(bytes, splitting.maxDepth ?? MAX_DEPTH)
    this.#tokens.recordDepth = 0
    this.#splitting = splitting
  }

  get isDone(): boolean {
    return this.#tokens.isDone
  }

  get longNameCount(): number {
    return this.#tokens.longNameCount
  }

  get line(): number {
    return this.#tokens.line
  }

  /** Continues with the next part of the input, as `JsonTokenizer.feed` does. */
  feed(bytes: Buffer, isLast: boolean): void {
    this.#tokens.feed(bytes, isLast)
    if (this.recordStart !== undefined) this.recordStart = 0
  }

  /** Scans about `count` bytes, and adds the records that end in them. Throws `JsonFault`. */
  scan(count: number, spans: Span[]): void {
    this.#tokens.allow(count)
    try {
      while (this.#takeToken(spans));
    } finally {
      this.#noteStart()
    }
  }

  #takeToken(spans: Span[]): boolean {
    const tokens = this.#tokens
    if (this.isArray && tokens.depth === 0 && tokens.hasMore()) {
      const option = this.#splitting.linesOption ?? 'the format jsonl'
      tokens.refuse(`more follows the array; if each line is a record, use ${option}`)
    }
    const token = tokens.next()
    if (token === 'pause' || token === 'end') return false
    if (token === 'array' && tokens.valueCount === 1 && this.#splitting.splitsArray) {
      this.isArray = true
      tokens.recordDepth = this.#counted = 1
    }
    this.#noteStart()
    if (tokens.depth !== tokens.recordDepth || this.recordStart === undefined) return true
    // A number, string or word outside an array fills its line: `12 34` is not two values.
    if (tokens.depth === 0 && token !== 'close') tokens.endOfLine()
    const valueCount = tokens.valueCount - this.#counted
    spans.push({ start: this.recordStart, end: tokens.at, line: this.recordLine ?? 1, valueCount })
    this.#counted = tokens.valueCount
    this.recordStart = this.recordLine = undefined
    return true
  }

  #noteStart(): void {
    if (this.recordStart !== undefined || this.#tokens.valueCount === this.#counted) return
    this.recordStart = this.#tokens.start
    this.recordLine = this.#tokens.line
  }
}
