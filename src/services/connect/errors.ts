/** Fails the task until a user restarts it. The message says what to do, and has no secret. */
export class ConnectError extends Error {
  override readonly name: string = 'ConnectError'
  /** What a user can do where a restart does not help, and what each choice loses. */
  readonly choices: readonly string[] | undefined

  constructor(message?: string, options?: ErrorOptions & { readonly choices?: readonly string[] }) {
    super(message, options)
    this.choices = options?.choices
  }
}

/** A temporary failure, such as a lost connection. The task restarts from its stored state. */
export class RetriableError extends ConnectError {
  override readonly name = 'RetriableError'
}

/** Thrown for one bad record, which `errors.tolerance=all` skips or makes a dead letter. */
export class DataError extends ConnectError {
  override readonly name = 'DataError'
}

/** Thrown when another worker has taken the connector over. */
export class FencedError extends ConnectError {
  override readonly name = 'FencedError'
}
