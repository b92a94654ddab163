import type { SimBroker } from './broker.ts'
import { FileDamage } from './file-damage.ts'
import type { SimInternet } from './network.ts'
import { NORMAL_PACE } from './paced-disk.ts'
import type { Recorder } from './recorder.ts'
import type { SeededRandom } from './seeded-random.ts'
import type { World } from './world.ts'

const HOUR_MS = 3_600_000

export type FaultName =
  | 'process crash'
  | 'power cut'
  | 'crash loop'
  | 'resets'
  | 'slow sync'
  | 'clock step'
  | 'disk full'
  | 'sync fails'
  | 'derived files damaged'

const FAULTS: readonly FaultName[] = [
  'process crash',
  'power cut',
  'crash loop',
  'resets',
  'slow sync',
  'clock step',
  'disk full',
  'sync fails',
  'derived files damaged',
]

/**
 * Injects faults at times drawn from the seed: a random subset per run, and none in a quarter of
 * the runs.
 */
export class Faults {
  /** Listed in the report of a failing run. */
  readonly injected: string[] = []
  readonly #world: World
  readonly #broker: SimBroker
  readonly #internet: SimInternet
  readonly #random: SeededRandom
  readonly #drawn: readonly FaultName[]
  #isEnding = false
  #healDisk: () => void = () => undefined

  constructor(
    world: World,
    broker: SimBroker,
    internet: SimInternet,
    recorder: Recorder,
    only?: readonly FaultName[],
  ) {
    this.#world = world
    this.#broker = broker
    this.#internet = internet
    broker.onEnd = (kind) => {
      const { flushPolicy } = broker
      recorder.add('world', world.nowMs, 'ok', { action: 'crash', kind, flushPolicy })
    }
    this.#random = world.random.fork()
    const drawn = this.#random.oneIn(4) ? [] : FAULTS.filter(() => this.#random.oneIn(2))
    this.#drawn = only ?? drawn
  }

  async run(): Promise<void> {
    while (!this.#isEnding && this.#drawn.length > 0) {
      await this.#world.sleep(this.#random.between(200, 3_000))
      if (!this.#isEnding) await this.#strike(this.#random.pick(this.#drawn))
    }
  }

  /** Ends all faults and prevents further ones. */
  heal(): void {
    this.#isEnding = true
    this.#internet.traits = { ...this.#internet.traits, resetOneIn: 0 }
    this.#broker.pace = NORMAL_PACE
    this.#broker.disk.capacityBytes = Number.MAX_SAFE_INTEGER
    this.#healDisk()
  }

  async #strike(fault: FaultName): Promise<void> {
    this.injected.push(`${this.#world.nowMs.toFixed(1)} ms: ${fault}`)
    this.#world.note(fault)
    const random = this.#random
    const durationMs = random.between(100, 3_000)
    switch (fault) {
      case 'process crash':
        return this.#crash('process', durationMs)
      case 'power cut':
        return this.#crash('power', durationMs)
      case 'crash loop':
        for (let times = 0; times < 4; times++) {
          await this.#crash(random.pick(['process', 'power'] as const), random.between(1, 60))
          await this.#world.sleep(random.between(1, 60))
        }
        return
      case 'resets':
        this.#internet.traits = { maxDelayMs: random.between(1, 50), resetOneIn: 30 }
        await this.#world.sleep(durationMs)
        this.#internet.traits = { maxDelayMs: 2, resetOneIn: 0 }
        return
      case 'slow sync':
        this.#broker.pace = { syncMaxMs: random.between(300, 5_000), otherMaxMs: 20 }
        await this.#world.sleep(durationMs)
        this.#broker.pace = NORMAL_PACE
        return
      case 'clock step':
        return this.#broker.stepClock(random.pick([HOUR_MS, -24 * HOUR_MS, 1_000, -1_000]))
      case 'disk full':
        this.#broker.disk.capacityBytes = this.#broker.disk.usedBytes() + random.below(20_000)
        await this.#world.sleep(durationMs)
        this.#broker.disk.capacityBytes = Number.MAX_SAFE_INTEGER
        return
      case 'sync fails':
        this.#healDisk = this.#broker.disk.inject({ operation: 'sync', code: 'EIO', times: 1 })
        await this.#world.sleep(durationMs)
        // The broker has taken the directory offline; only a new process uses it again.
        return this.#crash('process', random.between(10, 300))
      case 'derived files damaged': {
        const damage = new FileDamage(this.#broker.disk, random)
        await this.#world.sleep(random.between(10, 1_000))
        return this.#crash(random.pick(['process', 'power'] as const), durationMs, () =>
          damage.strikeDerived(),
        )
      }
    }
  }

  async #crash(
    kind: 'process' | 'power',
    downMs: number,
    meanwhile: () => void = () => undefined,
  ): Promise<void> {
    this.#broker.crash(kind)
    meanwhile()
    await this.#world.sleep(downMs)
    this.#broker.start()
  }
}
