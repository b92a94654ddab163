import type { BrokerConfig } from '../../../config/broker-config.ts'
import { DiskError, type Timer } from '../../../env/env.ts'
import type { Log } from '../log.ts'
import type { LogEnv } from '../log-context.ts'
import { Throttler } from '../throttler.ts'

/** A smaller read counts as this much, so that thousands of small segments keep the pace too. */
const MIN_READ_BYTES = 256 * 1024
/** The time after which a pass is repeated that lacked file descriptors. */
const RETRY_MS = 60_000

/**
 * Reads all segments of one log directory slowly, again and again, so that damage is found while
 * other copies exist. The owner of a log sees the damage in `Log.damage`, and heals it.
 */
export class Scrubber {
  /** When the last complete pass ended, by the wall clock; undefined before that. */
  endedMs: number | undefined
  readonly #env: LogEnv
  readonly #config: BrokerConfig
  readonly #directory: string
  readonly #logs: () => readonly Log[]
  /** When the last complete pass began, by the monotonic clock. */
  #beganMs: number | undefined
  #notBeforeMs = 0
  #timer: Timer | undefined
  #state: 'waiting' | 'reading' | 'stopped' = 'stopped'

  constructor(env: LogEnv, config: BrokerConfig, directory: string, logs: () => readonly Log[]) {
    this.#env = env
    this.#config = config
    this.#directory = directory
    this.#logs = logs
  }

  get damagedCount(): number {
    return this.#logs().filter(({ damage }) => damage.length > 0).length
  }

  start(): void {
    const delayMs = Math.min(this.#config.get('log.initial.task.delay.ms'), this.#intervalMs)
    this.#notBeforeMs = this.#env.clock.monotonicMs() + delayMs
    this.#state = 'waiting'
    this.schedule()
  }

  /** Sets the time of the next pass. Must be called when a setting of the scrub has changed. */
  schedule(): void {
    if (this.#state !== 'waiting') return
    this.#timer?.cancel()
    if (this.#bytesPerSecond === 0) return
    const { clock } = this.#env
    const dueMs = Math.max(this.#notBeforeMs, (this.#beganMs ?? -Infinity) + this.#intervalMs)
    this.#timer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => void this.#run())
  }

  stop(): void {
    this.#state = 'stopped'
    this.#timer?.cancel()
  }

  get #intervalMs(): number {
    return this.#config.get('ottla.log.scrub.interval.ms')
  }

  get #bytesPerSecond(): number {
    return this.#config.get('ottla.log.scrub.bytes.per.second')
  }

  get #mayGoOn(): boolean {
    return this.#state === 'reading' && this.#bytesPerSecond > 0
  }

  async #run(): Promise<void> {
    const { clock, logger } = this.#env
    this.#state = 'reading'
    try {
      await this.#pass()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      logger.warn({ err: error, directory: this.#directory }, 'a scrub was interrupted; will retry')
      this.#notBeforeMs = clock.monotonicMs() + RETRY_MS
    }
    if (this.#state !== 'reading') return
    this.#state = 'waiting'
    this.schedule()
  }

  async #pass(): Promise<void> {
    const { clock, random, logger } = this.#env
    const beganMs = clock.monotonicMs()
    const throttler = new Throttler(clock, () => (this.#mayGoOn ? this.#bytesPerSecond : Infinity))
    let readBytes = 0
    const pace = async (sizeBytes: number) => {
      readBytes += sizeBytes
      await throttler.pause(Math.max(sizeBytes, MIN_READ_BYTES))
      return this.#mayGoOn
    }
    const all = this.#logs().flatMap((log) =>
      log.scrub.segments().map((segment) => ({ log, segment })),
    )
    // The first pass begins at a random segment, in case the node restarts before each pass ends.
    const first = this.#beganMs === undefined && all.length > 0 ? random.below(all.length) : 0
    for (const { log, segment } of [...all.slice(first), ...all.slice(0, first)]) {
      await log.scrub.check(segment, pace)
      if (!this.#mayGoOn) return
    }
    this.#beganMs = beganMs
    this.endedMs = clock.now()
    const tookMs = Math.round(clock.monotonicMs() - beganMs)
    logger.debug({ directory: this.#directory, readBytes, tookMs }, 'log directory scrubbed')
  }
}
