// Each account is the events of one key. A command reads them, decides, and appends on the condition
// that nobody else has appended meanwhile.
import { randomUUID } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { decide, evolve, NO_ACCOUNT } from './account.js'

export const TOPIC = 'accounts'
const ATTEMPTS = 100
const NO_SUCH_KEY = 40410
/** A conflict, a partition without a leader, and an unknown outcome. */
const TRY_AGAIN = [409, 503, 504]

export class Ledger {
  constructor(gateway) {
    this.gateway = gateway
  }

  /** Returns the events of an account, and the offset that the next append has to expect. */
  async load(name) {
    const events = []
    let path = `/v1/topics/${TOPIC}/keys?history&key=${encodeURIComponent(name)}`
    for (;;) {
      const response = await fetch(`${this.gateway}${path}`)
      const page = await response.json()
      if (!response.ok && page.error_code !== NO_SUCH_KEY) throw new Error(page.message)
      for (const { value } of page.records ?? []) events.push(value)
      if (!page.next) return { events, expectedOffset: page.expectedOffset }
      path = page.next
    }
  }

  /** Stores all events or none. Returns false if the account has to be read again. */
  async append(name, expectedOffset, events) {
    const query = new URLSearchParams({ key: name, 'expected-offset': expectedOffset })
    const response = await fetch(`${this.gateway}/v1/topics/${TOPIC}/records?${query}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(events),
    })
    const { message } = await response.json()
    if (response.ok || TRY_AGAIN.includes(response.status)) return response.ok
    throw new Error(message)
  }

  /** Carries out a command at most once, however often it is given with this id. */
  async execute(name, command, commandId = randomUUID()) {
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      const { events, expectedOffset } = await this.load(name)
      if (events.some((event) => event.commandId === commandId)) return
      const account = events.reduce(evolve, NO_ACCOUNT)
      const decided = decide(account, command).map((event) => ({ ...event, commandId }))
      if (await this.append(name, expectedOffset, decided)) return
      // At random, so that the losers of a race do not meet again.
      await setTimeout(Math.random() * 5 * attempt)
    }
    throw new Error(`the account ${name} is too busy`)
  }
}
