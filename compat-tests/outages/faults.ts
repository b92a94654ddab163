/** The faults that every client of an outside server goes through. */
import { randomBytes } from 'node:crypto'
import { readPage } from '../../test/docs/markdown.ts'
import { until } from '../servers/until.ts'
import type { Relay } from './relay.ts'

/** A part of Ottla that moves items to or from a server behind a relay. */
export interface Client {
  readonly relay: Relay
  /** Gives it an item to move. The padding must pass the relay. */
  send(id: string, padding: string): Promise<unknown>
  hasMoved(id: string): Promise<boolean>
  /** What it tells its operator, or nothing. */
  notices(): Promise<string>
  /** Resolves to a function that takes the server back to its present state. */
  snapshot(): Promise<() => Promise<unknown>>
  /** After a restore: a notice, or the items that are moved. `lost` was moved before it. */
  readonly afterRestore: { readonly notice?: RegExp; readonly moves: readonly ('lost' | 'next')[] }
}

/** With this rate, the large item takes longer than any timeout for an answer. */
const [LARGE_BYTES, SLOW_SECONDS] = [400_000, 40]

/** A client, with the times that docs/reference/limits.md states for its server. */
export class Trial {
  readonly client: Client
  readonly noticeMs: number
  readonly recoveryMs: number
  /** What has happened, and after how many seconds. */
  seen: string[] = []

  constructor(server: string, client: Client) {
    const row = readPage('docs/reference/limits.md')
      .split('\n')
      .find((line) => line.startsWith(`| ${server} |`))
    const [, notice, recovery] = /\| (\d+) s \| (\d+) s \|$/.exec(row ?? '')!
    this.client = client
    this.noticeMs = 1_000 * Number(notice)
    this.recoveryMs = 1_000 * Number(recovery)
  }

  /** Ends what the last fault has left, and waits until the client works and is quiet. */
  async settle(): Promise<void> {
    const { relay } = this.client
    await relay.heal()
    relay.reset()
    await this.moved(await this.send(), 120_000)
    await until('no notice is left', async () => (await this.client.notices()) === '', 60_000, 500)
    this.seen = []
  }

  async send(bytes = 0): Promise<string> {
    const id = `item${randomBytes(6).toString('hex')}`
    await this.client.send(id, randomBytes(bytes / 2).toString('hex'))
    return id
  }

  moved(id: string, limitMs = this.recoveryMs): Promise<void> {
    return this.#see('recovery', () => this.client.hasMoved(id), limitMs)
  }

  noticed(words = /./): Promise<void> {
    return this.#see('a notice', async () => words.test(await this.client.notices()), this.noticeMs)
  }

  async #see(what: string, probe: () => Promise<boolean>, limitMs: number): Promise<void> {
    const startMs = performance.now()
    await until(what, probe, limitMs, 500)
    this.seen.push(`${what} after ${Math.round((performance.now() - startMs) / 1_000)} s`)
  }
}

async function outage(trial: Trial, id: string): Promise<void> {
  await trial.noticed()
  await trial.client.relay.heal()
  await trial.moved(id)
}

export const FAULTS: Readonly<Record<string, (trial: Trial, relay: Relay) => Promise<void>>> = {
  async refused(trial, relay) {
    relay.refuse()
    await outage(trial, await trial.send())
  },
  async reset(trial, relay) {
    relay.onRequest = () => relay.reset()
    await trial.moved(await trial.send())
  },
  async 'silent while busy'(trial, relay) {
    relay.onRequest = () => relay.silence()
    await outage(trial, await trial.send())
  },
  async 'silent while idle'(trial, relay) {
    relay.silenceOpen()
    await trial.moved(await trial.send())
  },
  async 'very slow'(trial, relay) {
    relay.bytesPerSecond = LARGE_BYTES / SLOW_SECONDS
    const id = await trial.send(LARGE_BYTES)
    // An attempt that is cut begins anew, and so would never end.
    await trial.moved(id, 2_000 * SLOW_SECONDS)
  },
  async restored(trial, relay) {
    const { client } = trial
    const restore = await client.snapshot()
    const lost = await trial.send()
    await trial.moved(lost)
    trial.seen = []
    // Ottla does not see the server until it has taken new writes.
    relay.refuse()
    await restore()
    await relay.heal()
    const items = { lost, next: await trial.send() }
    const { notice, moves } = client.afterRestore
    if (notice) await trial.noticed(notice)
    for (const item of moves) await trial.moved(items[item])
  },
}
