import { InputError, UnreadableInput } from './input-error.ts'

export { lineBreaksIn } from '../../config/file-text.ts'
export { shown } from './input-error.ts'

/** Runs `read`, and turns its `InputError` into an `UnreadableInput` that names the line. */
export function inLine<Value>(line: number, read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof InputError ? new UnreadableInput(`line ${line} ${error.message}`) : error
  }
}
