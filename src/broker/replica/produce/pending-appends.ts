import { ErrorCode, KafkaError } from '#protocol'

/** An accepted append that is answered once its records are stored or committed. */
export abstract class PendingAppend {
  /** Offset after the last record; -1 while nothing waits. */
  endOffset = -1
  next: PendingAppend | undefined = undefined

  /** Called once, with NONE if the records before `endOffset` are stored or committed. */
  abstract settle(errorCode: ErrorCode): void
}

export class PromisedAppend extends PendingAppend {
  readonly #resolve: () => void
  readonly #reject: (error: KafkaError) => void

  constructor(resolve: () => void, reject: (error: KafkaError) => void) {
    super()
    this.#resolve = resolve
    this.#reject = reject
  }

  override settle(errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE) this.#resolve()
    else this.#reject(new KafkaError(errorCode))
  }
}

/**
 * A first-in, first-out queue. An idempotent duplicate may have a lower offset than the appends
 * before it. It then waits for them, so it is answered late, but never too early.
 */
export class PendingAppends {
  #first: PendingAppend | undefined
  #last: PendingAppend | undefined

  add(pending: PendingAppend): void {
    if (this.#last === undefined) this.#first = pending
    else this.#last.next = pending
    this.#last = pending
  }

  /** Resolves when the records before `endOffset` are stored or committed; rejects on failure. */
  until(endOffset: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const pending = new PromisedAppend(resolve, reject)
      pending.endOffset = endOffset
      this.add(pending)
    })
  }

  get isEmpty(): boolean {
    return this.#first === undefined
  }

  /** Settles the appends at the front that end at or before `offset`. */
  settleUpTo(offset: number, errorCode: ErrorCode): void {
    let pending = this.#first
    while (pending !== undefined && pending.endOffset <= offset) {
      const next = pending.next
      pending.next = undefined
      pending.settle(errorCode)
      pending = next
    }
    this.#first = pending
    if (pending === undefined) this.#last = undefined
  }

  settleAll(errorCode: ErrorCode): void {
    this.settleUpTo(Number.POSITIVE_INFINITY, errorCode)
  }
}

/** Returns a promise that settles with the append. Throws if the batch is refused. */
export function awaitAppend(append: (pending: PendingAppend) => ErrorCode): Promise<void> {
  let refusal: ErrorCode = ErrorCode.NONE
  const committed = new Promise<void>((resolve, reject) => {
    refusal = append(new PromisedAppend(resolve, reject))
  })
  if (refusal !== ErrorCode.NONE) throw new KafkaError(refusal)
  return committed
}
