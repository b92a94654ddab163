/** An error on its way to another process, with the fields that tests read. */
export interface SentError {
  readonly name: string
  readonly message: string
  readonly code?: unknown
  readonly currentOffset?: unknown
}

export function sentError(error: unknown): SentError {
  const { name = 'Error', message = String(error), code, currentOffset } = Object(error)
  return { name, message, code, currentOffset }
}

export function receivedError({ name, message, ...fields }: SentError): Error {
  const Builtin = [Error, TypeError, RangeError, SyntaxError].find((each) => each.name === name)
  const error = Builtin ? new Builtin(message) : Object.assign(new Error(message), { name })
  return Object.assign(error, fields)
}
