import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { DAY_MS, MINUTE_MS } from '../../../src/config/keys/row.ts'
import { type EmbeddedBroker, type StartOptions, startBroker } from '../../../src/embed/index.ts'
import { freePort } from '../../start-node.ts'
import { Side } from '../../unit/mirror/side.ts'
import { type LogLine, recordingLogger } from '../../unit/recording-logger.ts'

/** Reports true once in so many calls, by the seed. */
export type OneIn = (count: number) => boolean

/** Sets up one service. Resolves to what is done and checked in each step. */
export type Part = (year: Year, oneIn: OneIn) => Promise<() => Promise<void>>

/** Longer than the intervals at which a broker looks for what has expired. */
const SETTLING_MS = 20 * MINUTE_MS
const SERVICES = { schemaRegistry: true, http: true, console: true }
const GATEWAYS = { kinesis: true, pubsub: true, mqtt: true, eventHubs: true }

/** A broker on disk with all services, the source of its mirror, and the time of both. */
export class Year {
  readonly dir = mkdtempSync(join(tmpdir(), 'ottla-year-'))
  readonly log: LogLine[] = []
  readonly options: { -readonly [Name in keyof StartOptions]: StartOptions[Name] }
  /** That of a topic without a setting of its own. */
  readonly retentionMs: number
  broker!: EmbeddedBroker
  side!: Side
  source!: EmbeddedBroker
  step = 0
  /** In the last step, all that has rested is used once more. */
  isLast = false
  #aheadMs = 0

  constructor(properties: Record<string, string | number>) {
    const logger = recordingLogger(this.log, ['debug', 'warn', 'error'])
    const storage = { dir: join(this.dir, 'data') }
    this.options = { ...SERVICES, ...GATEWAYS, storage, properties, logger }
    this.retentionMs = (Number(properties['log.retention.hours'] ?? 168) / 24) * DAY_MS
    // The machine's time moves too: clients stamp records with it, and a broker starts at it.
    const { now } = Date
    Date.now = () => now() + this.#aheadMs
    onTestFinished(async () => {
      await Promise.all([this.broker?.close(), this.source?.close()])
      Date.now = now
      rmSync(this.dir, { recursive: true })
    })
  }

  async start(): Promise<void> {
    this.options.port = await freePort('127.0.0.1')
    this.broker = await startBroker(this.options)
    this.side = await Side.at(this.broker.bootstrapServers)
    // Its groups never expire, like those with members.
    this.source = await startBroker({ properties: { 'offsets.retention.minutes': 2 ** 31 - 1 } })
  }

  /** Lets the days pass, and a little more. If the broker `isDown`, it is so for all the days. */
  async pass(days: number, isDown: boolean): Promise<void> {
    if (isDown) await this.broker.close()
    await this.#advance(days * DAY_MS, isDown ? [this.source] : [this.broker, this.source])
    if (isDown) this.broker = await startBroker(this.options)
    // The last minute ends the pauses that services take after work that a leap has made slow.
    for (const ms of [SETTLING_MS, MINUTE_MS]) await this.#advance(ms, [this.broker, this.source])
  }

  /** Returns the fields of the lines with this text. A line that repeats may have `debug`. */
  logged(text: string): LogLine['fields'][] {
    return this.log.filter(({ message }) => message.includes(text)).map(({ fields }) => fields)
  }

  async #advance(ms: number, brokers: readonly EmbeddedBroker[]): Promise<void> {
    await Promise.all(brokers.map(({ clock }) => clock.advance(ms)))
    this.#aheadMs += ms
    await Promise.all(brokers.map(({ clock }) => clock.reset()))
  }
}

export const ageOf = (timeMs: number) => Date.now() - timeMs

/** The model of what waits for one reader. */
export class Backlog {
  /** How many texts the reader never got. */
  lost = 0
  #waiting: { readonly text: string; readonly atMs: number }[] = []

  add(text: string): void {
    this.#waiting.push({ text, atMs: Date.now() })
  }

  /** The texts that are younger than this. */
  within(keptMs: number): string[] {
    return this.#waiting.filter(({ atMs }) => ageOf(atMs) < keptMs).map(({ text }) => text)
  }

  /** Checks that the reader got each text once and in order, except perhaps the old ones. */
  take(got: readonly unknown[], keptMs: number): void {
    const all = this.within(Infinity)
    const count = Math.max(got.length, this.within(keptMs).length)
    expect(got).toEqual(all.slice(Math.max(0, all.length - count)))
    this.lost += all.length - got.length
    this.#waiting = []
  }
}
