import { createHash } from 'node:crypto'
import type { Clock } from '../../env/env.ts'
import type { HttpClient } from './http-login.ts'

/** How long a login is remembered. An expired token is accepted for at most this much longer. */
const REMEMBERED_MS = 1_000
const MAX_LOGINS = 10_000

/**
 * Remembers successful logins for a moment. HTTP has one in each request, and an exchange of SCRAM
 * or the check of a signature costs more than all the rest.
 */
export class RecentLogins<User> {
  readonly #clock: Clock
  /** The users by the hash of their credentials. The credentials themselves are not kept. */
  #users = new Map<string, User>()
  #sources: readonly object[] = []
  #untilMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Resolves to the result of `logIn`, or to a cached one. The cache is cleared as soon as any of
   * the `sources`, which decide who may log in, is another object.
   */
  async userOf(
    { authorization, login }: HttpClient,
    sources: readonly object[],
    logIn: () => Promise<User | undefined>,
  ): Promise<User | undefined> {
    if (authorization === undefined && login === undefined) return logIn()
    const credentials = JSON.stringify(login ?? authorization)
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#untilMs || sources.some((each, at) => each !== this.#sources[at])) {
      this.#users = new Map()
      this.#sources = sources
      this.#untilMs = nowMs + REMEMBERED_MS
    }
    const users = this.#users
    const hash = createHash('sha256').update(credentials).digest('base64')
    const user = users.get(hash) ?? (await logIn())
    if (user !== undefined && users.size < MAX_LOGINS) users.set(hash, user)
    return user
  }
}
