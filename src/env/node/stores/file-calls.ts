import { errorText } from '../../../base/error-text.ts'
import { ObjectStoreError } from '../../object-store.ts'

/**
 * The most calls at once. Node has four threads for all files of a process, and a network volume
 * that hangs must leave some of them to the logs.
 */
const MAX_CALLS = 2
const NEEDS_OPERATOR = /^(EACCES|EPERM|EROFS|ENOTDIR|EEXIST|EISDIR|ELOOP|ENAMETOOLONG)$/

/** Runs the system calls of a store in a folder, a few at a time, and translates their errors. */
export class FileCalls {
  readonly #url: string
  readonly #waiting = new Set<() => void>()
  readonly #unanswered = new Set<(error: Error) => void>()
  #running = 0
  #isClosed = false

  constructor(url: string) {
    this.#url = url
  }

  /** Runs `work` in its turn. Rejects as soon as the store is closed, even if the volume hangs. */
  run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(this.#closed())
    return this.#answer(() => (this.#isClosed ? Promise.reject(this.#closed()) : work()))
  }

  /** Like `run`, but never rejects. After `close` it still starts `work`, but does not wait. */
  async cleanUp(work: () => Promise<void>): Promise<void> {
    const isClosed = this.#isClosed
    const done = Promise.allSettled([this.#answer(work)])
    if (!isClosed) await done
  }

  close(): void {
    this.#isClosed = true
    for (const reject of this.#unanswered) reject(this.#closed())
  }

  #answer<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#unanswered.add(reject)
      this.#inTurn(work)
        .then(resolve, (error: unknown) => reject(this.#translate(error)))
        .finally(() => this.#unanswered.delete(reject))
    })
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#running < MAX_CALLS) this.#running++
    else await new Promise<void>((resolve) => this.#waiting.add(resolve))
    try {
      return await work()
    } finally {
      const [next] = this.#waiting
      if (next === undefined) this.#running--
      else {
        this.#waiting.delete(next)
        next()
      }
    }
  }

  #closed(): ObjectStoreError {
    return new ObjectStoreError('unavailable', `${this.#url} is closed`)
  }

  #translate(error: unknown): unknown {
    const code = codeOf(error)
    if (code === '') return error
    const failure = NEEDS_OPERATOR.test(code) ? 'settings' : 'unavailable'
    return new ObjectStoreError(failure, `${this.#url}: ${errorText(error)}`, { cause: error })
  }
}

/** Returns the system's code of an error, or an empty text. */
export function codeOf(error: unknown): string {
  return typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : ''
}

export async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}
