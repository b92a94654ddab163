/** A request that cannot be answered, with the HTTP status and a sentence for the user. */
export class RequestProblem extends Error {
  override readonly name = 'RequestProblem'
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}
