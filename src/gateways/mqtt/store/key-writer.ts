import type { Clock } from '../../../env/env.ts'
import { endOfTurn, pause } from '../../../env/pause.ts'
import type { Feed } from '../routing/feed.ts'
import type { Nodes } from './nodes.ts'
import { Kind } from './topic.ts'

/** Writes one key of the state topic, a record at a time. Each covers all changes until then. */
export class KeyWriter {
  readonly #checkpoints: Checkpoints
  readonly #write: () => Promise<void>
  #waiting: (() => void)[] | undefined
  #running: Promise<void> | undefined
  #isChanged = false
  #last: Promise<void> | undefined

  /** `write` stores the state as it is at the call. It does not reject. */
  constructor(checkpoints: Checkpoints, write: () => Promise<void>) {
    this.#checkpoints = checkpoints
    this.#write = write
  }

  /** Notes a change of the state, which is stored in a second or so. */
  touch(): void {
    if (this.#isChanged || this.#last !== undefined) return
    this.#isChanged = true
    this.#checkpoints.add(this)
  }

  /** Stores the state at once, and then calls `done`. */
  save(done: () => void): void {
    if (this.#last !== undefined) {
      void this.#last.then(done)
      return
    }
    this.touch()
    this.#waiting ??= []
    this.#waiting.push(done)
    this.#running ??= this.#run()
  }

  /** Ends the writing. `last` runs after the write in progress, and stores what is left. */
  finish(last: () => Promise<void>): Promise<void> {
    this.touch()
    this.#last = (this.#running ?? Promise.resolve()).then(last).finally(() => {
      this.#checkpoints.delete(this)
      for (const done of this.#waiting?.splice(0) ?? []) done()
    })
    return this.#last
  }

  async #run(): Promise<void> {
    await endOfTurn(this.#checkpoints.clock)
    while (this.#waiting !== undefined && this.#last === undefined) {
      const waiting = this.#waiting
      this.#waiting = undefined
      this.#isChanged = false
      await this.#write()
      if (!this.#isChanged && this.#last === undefined) this.#checkpoints.delete(this)
      for (const done of waiting) done()
    }
    this.#running = undefined
  }
}

const INTERVAL_MS = 1_000
/** So many sessions are stored in each step. With more changed, each is stored less often. */
const SESSIONS_PER_STEP = 100
const STEP_MS = 50

/**
 * Stores changed sessions in the background, and then how far the live feed had read before. That
 * one record advances all sessions that had nothing to deliver, so idle devices cost no writes.
 */
export class Checkpoints {
  readonly clock: Clock
  /** How many persistent sessions have subscriptions. */
  followers = 0
  /** Called in each round of checkpoints. Returns whether another round is needed. */
  onRound: (() => boolean) | undefined
  readonly #feed: Feed
  readonly #nodes: Nodes
  readonly #unsaved = new Set<KeyWriter>()
  #written = ''
  #isRunning = false
  #isClosed = false

  constructor(clock: Clock, feed: Feed, nodes: Nodes) {
    this.clock = clock
    this.#feed = feed
    this.#nodes = nodes
  }

  add(keyWriter: KeyWriter): void {
    this.#unsaved.add(keyWriter)
    if (!this.#isRunning) void this.#run()
  }

  delete(keyWriter: KeyWriter): void {
    this.#unsaved.delete(keyWriter)
  }

  close(): void {
    this.#isClosed = true
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    for (let goesOn = true; goesOn;) {
      await pause(this.clock, INTERVAL_MS)
      if (this.#isClosed) return
      const wantsAnother = this.onRound?.() ?? false
      await this.#round()
      goesOn = wantsAnother || this.#unsaved.size > 0 || this.#feed.cursors.size > 0
    }
    this.#isRunning = false
  }

  async #round(): Promise<void> {
    const { positions } = this.#feed
    const keyWriters = [...this.#unsaved]
    const saved: Promise<void>[] = []
    for (const keyWriter of keyWriters) {
      if (!this.#unsaved.has(keyWriter)) continue
      saved.push(new Promise((resolve) => keyWriter.save(resolve)))
      if (saved.length % SESSIONS_PER_STEP === 0) await pause(this.clock, STEP_MS)
    }
    await Promise.all(saved)
    const text = JSON.stringify(positions)
    if (this.followers === 0 || text === this.#written || this.#isClosed) return
    try {
      await this.#nodes.write(Kind.progress, { run: this.#nodes.run, positions })
      this.#written = text
    } catch {
      // The next round tries again. Until then, sessions would only read more after a crash.
    }
  }
}
