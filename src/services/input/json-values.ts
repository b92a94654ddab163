import { withoutLayout } from '../../base/json/json.ts'
import { JsonSplitter, type Span } from '../../base/json/json-splitter.ts'
import { JsonFault, JsonTokenizer } from '../../base/json/json-tokenizer.ts'
import { UnreadableInput } from './input-error.ts'
import { MAX_LINE_MIB, MIB } from './lines.ts'

/** Valid JSON as text, in which numbers have all their digits. */
export interface JsonValue {
  readonly text: string
  /** The line on which the value begins. */
  readonly line: number
  /** The JSON of the key's field, if the reader has it at hand. */
  readonly keyJson?: string | undefined
}

/** The longest JSON value, which also limits how deeply a value can nest. */
const MAX_LENGTH = MAX_LINE_MIB * MIB
/** The input is passed to the tokenizer in parts that end with one of these characters. */
const PART_ENDS = '\n\r,]}'

/**
 * Returns the values of JSON Lines, or of any other sequence of JSON values. With `splitsArray`, an
 * input that is an array stands for its elements. Holds one value at a time. Throws
 * `UnreadableInput`, after the values before the fault.
 */
export async function* jsonValues(
  chunks: AsyncIterable<string>,
  splitsArray: boolean,
): AsyncGenerator<Iterable<JsonValue>> {
  const splitting = { splitsArray, linesOption: '--format jsonl', maxDepth: MAX_LENGTH }
  const splitter = new JsonSplitter(Buffer.alloc(0), splitting)
  /** `begun` is the scanned start of an unfinished value, and `rest` is text not yet scanned. */
  let [begun, rest] = ['', '']

  function* valuesIn(part: string, isLast: boolean): Generator<JsonValue> {
    const bytes = Buffer.from(part)
    const spans: Span[] = []
    splitter.feed(bytes, isLast)
    const fault = faultOf(() => splitter.scan(bytes.length, spans))
    // The last element of a truncated array is dropped, since a truncated number still parses.
    if (fault && isLast && splitter.isArray && spans.at(-1)?.end === bytes.length) spans.pop()
    for (const { start, end, line } of spans) {
      const text = begun + bytes.toString('utf8', start, end)
      begun = ''
      checkLength(text.length, line)
      yield { text: splitter.isArray || /[\r\n]/.test(text) ? withoutLayout(text) : text, line }
    }
    if (fault) throw notJson(fault, splitter.recordLine)
    begun += bytes.toString('utf8', splitter.recordStart ?? bytes.length)
    checkLength(begun.length + rest.length, splitter.recordLine ?? splitter.line)
  }

  for await (const chunk of chunks) {
    let end = chunk.length
    while (end > 0 && !PART_ENDS.includes(chunk.charAt(end - 1))) end--
    const part = end === 0 ? '' : rest + chunk.slice(0, end)
    rest = end === 0 ? rest + chunk : chunk.slice(end)
    yield valuesIn(part, false)
  }
  const last = rest
  rest = ''
  yield valuesIn(last, true)
}

/** Throws `UnreadableInput` unless the text is one JSON value. */
export function checkJson(text: string): void {
  const tokens = JsonTokenizer.ofText(text, MAX_LENGTH)
  const fault = faultOf(() => {
    // A byte order mark is refused, since it would become a part of the value.
    if (tokens.at > 0) tokens.refuse('it begins with a byte order mark')
    if (tokens.next() === 'end') tokens.unexpected('a value')
    tokens.skipTo(0)
    if (tokens.hasMore()) tokens.unexpected('the end')
  })
  if (fault) throw notJson(fault)
}

function faultOf(check: () => void): JsonFault | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    if (error instanceof JsonFault) return error
    throw error
  }
}

function notJson(fault: JsonFault, recordLine = fault.line): UnreadableInput {
  return new UnreadableInput(`line ${recordLine} is not JSON: ${fault.inRecordAt(recordLine)}`)
}

function checkLength(length: number, line: number): void {
  if (length <= MAX_LENGTH) return
  throw new UnreadableInput(
    `the value that begins in line ${line} is larger than ${MAX_LINE_MIB} MiB`,
  )
}
