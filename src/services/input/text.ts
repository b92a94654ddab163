import { InputError, UnreadableInput } from './input-error.ts'

export { shown } from './input-error.ts'

/** Counts LF, CRLF and CR. */
export function lineBreaksIn(text: string): number {
  return text.match(/\r\n?|\n/g)?.length ?? 0
}

/** Runs `read`, and turns its `InputError` into an `UnreadableInput` that names the line. */
export function inLine<Value>(line: number, read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof InputError ? new UnreadableInput(`line ${line} ${error.message}`) : error
  }
}
