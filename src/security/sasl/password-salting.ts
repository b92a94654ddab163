import { createHmac, pbkdf2 } from 'node:crypto'
import { promisify } from 'node:util'
import { keepNewest } from '../../base/keep-newest.ts'
import type { Random } from '../../env/env.ts'
import { SaslFailure } from './exchange.ts'
import type { SaltPassword } from './sasl-client.ts'
import { hashOf } from './scram.ts'

type Password = Parameters<SaltPassword>

const derive = promisify(pbkdf2)
/** More than connections at a time: only clients that leave without the response get so far. */
const MAX_WAITING_PASSWORDS = 256
const MAX_CACHED_PASSWORDS = 1000

/**
 * Salts passwords for SCRAM in another thread, and one at a time: the disk needs these threads,
 * too. Clients take turns, so that whoever guesses passwords delays nobody else.
 */
export class PasswordSalting {
  readonly #waiting = new Map<string, (() => Promise<void>)[]>()
  #isWorking = false
  /**
   * Salted passwords. To the broker they are as good as the password, so they can only be read with
   * it.
   */
  readonly #kept = new Map<string, Buffer>()
  readonly #secret: Buffer

  constructor(random: Random) {
    this.#secret = random.bytes(32)
  }

  /**
   * For one login of a client. `keep` makes the next one with the same password fast, and is for
   * successful ones.
   */
  for(client: string): { readonly salt: SaltPassword; keep(): void } {
    const salted: (readonly [Password, Buffer])[] = []
    return {
      salt: async (...password) => {
        const kept = this.#kept.get(this.#nameOf(password))
        if (kept !== undefined) return this.#masked(kept, password)
        const fresh = await this.#inTurn(client, password)
        salted.push([password, fresh])
        return fresh
      },
      keep: () => {
        for (const [password, fresh] of salted) this.#keep(password, fresh)
      },
    }
  }

  #inTurn(client: string, [mechanism, password, salt, iterations]: Password): Promise<Buffer> {
    const own = this.#waiting.get(client) ?? []
    if (own.length >= MAX_WAITING_PASSWORDS) throw new SaslFailure('too many logins at a time')
    const { name, length } = hashOf(mechanism)
    return new Promise((resolve, reject) => {
      const run = () =>
        derive(password.normalize('NFKC'), salt, iterations, length, name).then(resolve, reject)
      this.#waiting.set(client, [...own, run])
      if (!this.#isWorking) void this.#work()
    })
  }

  async #work(): Promise<void> {
    this.#isWorking = true
    for (;;) {
      const [next] = this.#waiting
      if (next === undefined) break
      const [client, [run, ...others]] = next
      this.#waiting.delete(client)
      // Behind all other clients.
      if (others.length > 0) this.#waiting.set(client, others)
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
