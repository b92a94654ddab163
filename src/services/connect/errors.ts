/** The task fails until a user restarts it. The message says what to do, and has no secret. */
export class ConnectError extends Error {
  override readonly name: string = 'ConnectError'
}

/** May pass by itself, as a lost connection does. The task starts again from what is stored. */
export class RetriableError extends ConnectError {
  override readonly name = 'RetriableError'
}

/** The fault of one record, which `errors.tolerance=all` skips or sends to the dead letters. */
export class DataError extends ConnectError {
  override readonly name = 'DataError'
}

/** Another worker has taken the connector over. */
export class FencedError extends ConnectError {
  override readonly name = 'FencedError'
}
