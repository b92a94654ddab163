/** Refuses a request. The message tells the client why; each port puts it in its own format. */
export class HttpError extends Error {
  override readonly name = 'HttpError'
  readonly status: number
  /** Headers to add to the error response. */
  readonly headers: Readonly<Record<string, string>>

  constructor(status: number, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message)
    this.status = status
    this.headers = headers
  }
}
