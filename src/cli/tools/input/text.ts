import { InputError } from '../../../services/input/input-error.ts'
import { ToolFailure } from '../tool-failure.ts'

export { shown } from '../../../services/input/input-error.ts'

/** Counts LF, CRLF and CR. */
export function lineBreaksIn(text: string): number {
  return text.match(/\r\n?|\n/g)?.length ?? 0
}

/** Runs `read`, and turns its `InputError` into a `ToolFailure` that names the line. */
export function inLine<Value>(line: number, read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof InputError ? new ToolFailure(`line ${line} ${error.message}`) : error
  }
}
