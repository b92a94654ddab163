import type { Clock, Timer } from '../env/env.ts'
import type { EndUser, LoginEnd } from '../http/listener-security.ts'

const INTERVAL_MS = 500

/** Implements `EndUser.watch` for any number of connections, with one timer for all deletions. */
export class LoginWatch {
  readonly #clock: Clock
  readonly #usersVersion: () => object | undefined
  readonly #checks = new Set<() => void>()
  #checked: object | undefined
  #timer: Timer | undefined

  /** `usersVersion` returns another object whenever a user may have been deleted. */
  constructor(clock: Clock, usersVersion: () => object | undefined) {
    this.#clock = clock
    this.#usersVersion = usersVersion
  }

  add(user: Pick<EndUser, 'isDeleted' | 'lifetimeMs'>, ended: (why: LoginEnd) => void): Timer {
    const end = (why: LoginEnd) => {
      cancel()
      ended(why)
    }
    const check = () => {
      if (user.isDeleted()) end('the user is deleted')
    }
    const { lifetimeMs } = user
    const expire = () => end('the login has expired')
    const expiry = lifetimeMs ? this.#clock.after(lifetimeMs, expire) : undefined
    const cancel = () => {
      expiry?.cancel()
      this.#checks.delete(check)
    }
    this.#checks.add(check)
    // Force a check if the user was deleted between the login and this call.
    if (user.isDeleted()) this.#checked = undefined
    this.#timer ??= this.#clock.after(INTERVAL_MS, () => this.#tick())
    return { cancel }
  }

  #tick(): void {
    const isNeeded = this.#checks.size > 0
    this.#timer = isNeeded ? this.#clock.after(INTERVAL_MS, () => this.#tick()) : undefined
    const version = this.#usersVersion()
    if (version === this.#checked) return
    this.#checked = version
    for (const check of this.#checks) check()
  }
}
