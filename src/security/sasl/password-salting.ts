import { createHmac, pbkdf2 } from 'node:crypto'
import { promisify } from 'node:util'
import { keepNewest } from '../../base/keep-newest.ts'
import type { Random } from '../../env/env.ts'
import { TooManyLogins } from './exchange.ts'
import type { SaltPassword } from './sasl-client.ts'
import { hashOf } from './scram.ts'

type Password = Parameters<SaltPassword>

/** The passwords that wait at one address, by user. */
interface Waiting {
  count: number
  readonly users: Map<string, (() => Promise<void>)[]>
}

const derive = promisify(pbkdf2)
const MAX_WAITING_OF_USER = 256
const MAX_WAITING_OF_ADDRESS = 4096
const MAX_CACHED_PASSWORDS = 1000

/**
 * Salts passwords for SCRAM in another thread, and one at a time: the disk needs these threads,
 * too. Addresses take turns, and so do the users at one address, such as the devices behind a
 * router. So whoever guesses passwords delays nobody else.
 */
export class PasswordSalting {
  readonly #waiting = new Map<string, Waiting>()
  #isWorking = false
  /**
   * The cache of salted passwords. They would suffice to log in, so each is masked with a hash of
   * its password.
   */
  readonly #kept = new Map<string, Buffer>()
  readonly #secret: Buffer

  constructor(random: Random) {
    this.#secret = random.bytes(32)
  }

  /**
   * Returns the salting for one login. `salt` rejects with `TooManyLogins`. After a successful
   * login, `keep` caches the results, so that the next one with the same password is fast.
   */
  for(address: string, user: string): { readonly salt: SaltPassword; keep(): void } {
    const salted: (readonly [Password, Buffer])[] = []
    return {
      salt: async (...password) => {
        const kept = this.#kept.get(this.#nameOf(password))
        if (kept !== undefined) return this.#masked(kept, password)
        const fresh = await this.#inTurn(address, user, password)
        salted.push([password, fresh])
        return fresh
      },
      keep: () => {
        for (const [password, fresh] of salted) this.#keep(password, fresh)
      },
    }
  }

  #inTurn(address: string, user: string, given: Password): Promise<Buffer> {
    const [mechanism, password, salt, iterations] = given
    const waiting = this.#waiting.getOrInsertComputed(address, () => ({
      count: 0,
      users: new Map(),
    }))
    const own = waiting.users.get(user) ?? []
    if (own.length >= MAX_WAITING_OF_USER || waiting.count >= MAX_WAITING_OF_ADDRESS) {
      throw new TooManyLogins()
    }
    const { name, length } = hashOf(mechanism)
    return new Promise((resolve, reject) => {
      const run = () => derive(password, salt, iterations, length, name).then(resolve, reject)
      waiting.users.set(user, [...own, run])
      waiting.count++
      if (!this.#isWorking) void this.#work()
    })
  }

  async #work(): Promise<void> {
    this.#isWorking = true
    // The loop also visits the entries that are added while it runs, after all others.
    for (const [address, waiting] of this.#waiting) {
      const [[user, [run, ...others]] = ['', []]] = waiting.users
      waiting.users.delete(user)
      if (others.length > 0) waiting.users.set(user, others)
      this.#waiting.delete(address)
      if (--waiting.count > 0) this.#waiting.set(address, waiting)
      await run?.()
    }
    this.#isWorking = false
  }

  #keep(password: Password, salted: Buffer): void {
    this.#kept.set(this.#nameOf(password), this.#masked(salted, password))
    keepNewest(this.#kept, MAX_CACHED_PASSWORDS)
  }

  #nameOf(password: Password): string {
    return this.#hash('name', password).toString('base64')
  }

  #masked(salted: Buffer, password: Password): Buffer {
    const mask = this.#hash('mask', password)
    return Buffer.from(salted.map((byte, at) => byte ^ (mask[at] ?? 0)))
  }

  #hash(purpose: string, [mechanism, password, salt, iterations]: Password): Buffer {
    const text = JSON.stringify([purpose, mechanism, password, salt.toString('base64'), iterations])
    return createHmac('sha512', this.#secret).update(text).digest()
  }
}
