import type { KafkaError } from '#protocol'

/**
 * A request that is answered later. It waits for other members, for a deadline, or for records to
 * be committed.
 */
export class Parked<Response> {
  readonly #release: (parked: Parked<Response>, response: Response) => void
  #resolve: ((response: Response) => void) | undefined
  #reject: ((error: KafkaError) => void) | undefined

  constructor(release: (parked: Parked<Response>, response: Response) => void) {
    this.#release = release
  }

  /**
   * Answers the request when everything stored so far is committed, including the records of the
   * current decision. Further calls have no effect.
   */
  respond(response: Response): void {
    this.#release(this, response)
  }

  /** Returns the response. Called by the runtime, before it releases anything. */
  wait(): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
  }

  /** Releases the response. Called by the runtime. */
  resolve(response: Response): void {
    this.#resolve?.(response)
  }

  /** Answers with an error. Called by the runtime when the shard is dropped. */
  reject(error: KafkaError): void {
    this.#reject?.(error)
  }
}
