import { ErrorCode, KafkaError } from '#protocol'

const MIB = 1024 * 1024

/**
 * Limit on a response that describes a list of stored things. Most clients take no more than 100 MB
 * in one response.
 */
const MAX_DESCRIBED_BYTES = 64 * MIB

/** The average encoded size of a number, and of the length prefix of a string or list. */
const NUMBER_BYTES = 3
const LENGTH_BYTES = 2

/**
 * Limits the size of one response. A name of a few bytes may stand for a megabyte, so the size of a
 * request does not limit that of its response.
 */
export class ResponseBudget {
  readonly #maxBytes: number
  readonly #what: string
  #usedBytes = 0
  /** Sizes of lists, since thousands of topics may share one list of configs. */
  readonly #sizes = new Map<readonly unknown[], number>()
  #refusal: KafkaError | undefined

  /** `what` is the plural of what the response describes. */
  constructor(what: string, maxBytes = MAX_DESCRIBED_BYTES) {
    this.#what = what
    this.#maxBytes = maxBytes
  }

  /** Throws POLICY_VIOLATION if the response is full. */
  requireRoom(): void {
    if (this.#usedBytes < this.#maxBytes) return
    this.#refusal ??= new KafkaError(
      ErrorCode.POLICY_VIOLATION,
      `a response has at most ${this.#maxBytes / MIB} MiB of ${this.#what}; ask for fewer`,
    )
    throw this.#refusal
  }

  /**
   * Counts a result and returns it. Throws POLICY_VIOLATION if the response was full before, so a
   * single result of any size can be had.
   */
  take<Result>(result: Result): Result {
    this.requireRoom()
    this.#usedBytes += this.#sizeOf(result)
    return result
  }

  /** Returns `describe` with its results counted. It is not called once the response is full. */
  around<Element, Result>(
    describe: (element: Element) => Promise<Result>,
  ): (element: Element) => Promise<Result> {
    return async (element) => {
      this.requireRoom()
      return this.take(await describe(element))
    }
  }

  /** Estimates the encoded size, which is only known when all of a response has been written. */
  #sizeOf(value: unknown): number {
    if (typeof value === 'string') return LENGTH_BYTES + Buffer.byteLength(value)
    if (typeof value === 'number') return NUMBER_BYTES
    if (typeof value !== 'object' || value === null) return 1
    if (value instanceof Uint8Array) return LENGTH_BYTES + value.length
    if (Array.isArray(value)) return this.#sizeOfList(value)
    let bytes = 0
    for (const field of Object.values(value)) bytes += this.#sizeOf(field)
    return bytes
  }

  #sizeOfList(list: readonly unknown[]): number {
    let bytes = this.#sizes.get(list)
    if (bytes !== undefined) return bytes
    bytes = LENGTH_BYTES
    for (const element of list) bytes += this.#sizeOf(element)
    if (list.length >= SHORT_LIST) this.#sizes.set(list, bytes)
    return bytes
  }
}

/** The size of a list is cached from this length on. Shorter ones are faster to measure again. */
const SHORT_LIST = 8
