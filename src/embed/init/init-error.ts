import { errorText } from '../../base/error-text.ts'

/** An init file cannot be loaded. The message has the file, the line and the cause. */
export class InitError extends Error {
  override readonly name = 'InitError'
}

/** Runs `work`, and turns its failure into an `InitError` that begins with `place`. */
export async function failingAt<Value>(
  place: string,
  work: () => Value | Promise<Value>,
): Promise<Value> {
  try {
    return await work()
  } catch (cause) {
    if (cause instanceof InitError) throw cause
    throw new InitError(`${place}: ${errorText(cause)}`, { cause })
  }
}
