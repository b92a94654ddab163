import { isUtf8 } from 'node:buffer'
import { JsonSplitter, type Span } from '../../../base/json/json-splitter.ts'
import { JsonFault } from '../../../base/json/json-tokenizer.ts'
import { MAX_LONG_NAMES, TOO_MANY_LONG_NAMES } from '../../../base/long-names.ts'
import type { Clock } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'

/** The values of a body are limited, because it is cut into fields without a pause. */
const MAX_VALUES = 1_000_000
const BYTES_PER_TURN = 64 * 1024

/** Resolves to the text of the one JSON value in these bytes, if any. Rejects with `HttpError`. */
export async function jsonText(bytes: Buffer, clock: Clock): Promise<string | undefined> {
  if (!isUtf8(bytes)) throw new HttpError(400, 'this is not valid UTF-8')
  const splitter = new JsonSplitter(bytes, { splitsArray: false })
  const spans: Span[] = []
  for (scan(splitter, spans); !splitter.isDone; scan(splitter, spans)) {
    await othersTurn(clock)
  }
  if (splitter.longNameCount > MAX_LONG_NAMES) {
    throw new HttpError(413, `this has ${TOO_MANY_LONG_NAMES}`)
  }
  const [span] = spans
  if (span === undefined) return undefined
  if (span.valueCount <= MAX_VALUES) return bytes.toString('utf8', span.start, span.end)
  throw new HttpError(413, `this has more than ${MAX_VALUES} JSON values; send less at once`)
}

function scan(splitter: JsonSplitter, spans: Span[]): void {
  const invalid = (line: number, cause: string) =>
    new HttpError(400, `this is not valid JSON: in line ${line}, ${cause}`)
  try {
    splitter.scan(BYTES_PER_TURN, spans)
  } catch (error) {
    throw error instanceof JsonFault ? invalid(error.line, error.inRecordAt(error.line)) : error
  }
  if (spans[1] !== undefined) throw invalid(spans[1].line, 'a second value follows')
}
