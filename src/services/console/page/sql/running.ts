import type { EventData, ReadingData, ResultData } from '../../../sql/data.ts'
import type { ProblemData } from '../../data.ts'
import { apiUrl } from '../loading.ts'

export interface QueryError {
  readonly message: string
  readonly line?: number | undefined
  readonly column?: number | undefined
}

export type Outcome = { readonly result: ResultData } | { readonly error: QueryError }

const HEADERS = { 'content-type': 'application/json', accept: 'application/x-ndjson' }

/** Sends SQL, and follows the lines of the answer. The server ends the query if `signal` aborts. */
export async function runSql(
  sql: string,
  signal: AbortSignal,
  progressed: (reading: ReadingData | null) => void,
): Promise<Outcome> {
  const lost = { error: { message: 'The console does not answer. Is it still running?' } }
  try {
    const body = JSON.stringify({ sql })
    const response = await fetch(apiUrl('sql'), { method: 'POST', headers: HEADERS, body, signal })
    if (!response.ok || response.body === null) {
      const { problem }: ProblemData = await response.json()
      return { error: { message: problem } }
    }
    for await (const line of linesOf(response.body)) {
      const event: EventData = JSON.parse(line)
      if (!('progress' in event)) return event
      progressed(event.progress)
    }
    return lost
  } catch {
    return lost
  }
}

async function* linesOf(body: ReadableStream<BufferSource>): AsyncGenerator<string> {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (let next = await reader.read(); !next.done; next = await reader.read()) {
    const [first = '', ...more] = next.value.split('\n')
    const lines = [rest + first, ...more]
    rest = lines.pop() ?? ''
    yield* lines
  }
}
