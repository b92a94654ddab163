import { ConfigError } from '../../config/config-error.ts'
import { TooManyLogins } from '../../security/sasl/exchange.ts'

/** Functions whose arguments and results are plain data. */
type Functions<Table> = { readonly [Name in keyof Table]: (...args: never[]) => unknown }

type Failure =
  | 'TooManyLogins'
  | Pick<ConfigError, 'key' | 'value' | 'reason' | 'source'>
  | { readonly message: string; readonly stack: string | undefined }

type Message =
  | { readonly name: string; readonly args: readonly unknown[]; readonly id?: number }
  | { readonly answers: number; readonly result?: unknown; readonly failure?: Failure }

/** Calls the functions of another process, and lets that process call ours. */
export class Calls<Theirs extends Functions<Theirs>, Ours extends Functions<Ours>> {
  readonly #send: (message: Message) => void
  readonly #ours: () => Ours
  readonly #open = new Map<number, PromiseSettlers>()
  #lastId = 0
  #ended: Error | undefined

  /** `ours` returns the functions that the other process may call. It is asked for each call. */
  constructor(send: (message: object) => void, ours: () => Ours) {
    this.#send = send
    this.#ours = ours
  }

  /** Calls a remote function. Of its errors, `ConfigError` and `TooManyLogins` keep their class. */
  call<Name extends keyof Theirs & string>(
    name: Name,
    ...args: Parameters<Theirs[Name]>
  ): Promise<Awaited<ReturnType<Theirs[Name]>>> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended)
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId
      this.#open.set(id, { resolve, reject })
      this.#send({ name, args, id })
    })
  }

  /** Calls a function that has no result and does not fail. */
  tell<Name extends keyof Theirs & string>(name: Name, ...args: Parameters<Theirs[Name]>): void {
    this.#send({ name, args })
  }

  /** Takes each message of the other process, which runs this class too. */
  readonly heard = (heard: unknown): void => {
    const message = heard as Message
    if ('name' in message) {
      const { name, args, id } = message
      const run = () => Reflect.apply(this.#ours()[name as keyof Ours], undefined, args)
      if (id === undefined) run()
      else void this.#answer(id, run)
      return
    }
    const open = this.#open.get(message.answers)
    this.#open.delete(message.answers)
    if (message.failure === undefined) open?.resolve(message.result)
    else open?.reject(errorOf(message.failure))
  }

  /** Rejects the calls that wait for an answer, and all later ones. */
  end(error: Error): void {
    this.#ended = error
    for (const { reject } of this.#open.values()) reject(error)
    this.#open.clear()
  }

  async #answer(id: number, run: () => unknown): Promise<void> {
    try {
      this.#send({ answers: id, result: await run() })
    } catch (error) {
      this.#send({ answers: id, failure: failureOf(error) })
    }
  }
}

interface PromiseSettlers {
  resolve(result: unknown): void
  reject(error: Error): void
}

function failureOf(error: unknown): Failure {
  if (error instanceof TooManyLogins) return error.name
  if (error instanceof ConfigError) {
    const { key, value, reason, source } = error
    return { key, value, reason, source }
  }
  const { message, stack } = error instanceof Error ? error : new Error(String(error))
  return { message, stack }
}

function errorOf(failure: Failure): Error {
  if (failure === 'TooManyLogins') return new TooManyLogins()
  if ('key' in failure) {
    return new ConfigError(failure.key, failure.value, failure.reason, failure.source)
  }
  return Object.assign(new Error(failure.message), { stack: failure.stack })
}
