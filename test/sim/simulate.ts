import { factsOf } from '../../src/config/like/facts.ts'
import type { Release } from '../../src/config/like/releases.ts'
import type { Disk } from '../../src/env/env.ts'
import { type Settings, SimBroker } from './broker.ts'
import { checks } from './checks/all.ts'
import { brokenPromises } from './checks/check.ts'
import type { SimulatedDisk } from './disk.ts'
import { type FaultName, Faults } from './faults.ts'
import { History } from './history.ts'
import { likeOfSeed, likeSettings } from './like.ts'
import { SimInternet } from './network.ts'
import { drawSettings } from './odd-settings.ts'
import { Recorder } from './recorder.ts'
import type { Replays } from './replays.ts'
import { isTieredSeed, Tiering, type TieringBreakage, type TieringFigures } from './tiering.ts'
import type { Cast } from './workload/cast.ts'
import { everyday } from './workload/everyday.ts'
import { Scene } from './workload/scene.ts'
import { World } from './world.ts'

/** Faults that break a promise, to show that the checks detect it. */
export interface Breakage extends TieringBreakage {
  readonly diskSeenBy?: (disk: SimulatedDisk) => Disk
  readonly producersForgetThemselves?: boolean
  readonly readersAreStale?: boolean
  readonly committedIsIgnored?: boolean
  readonly settings?: Settings
}

export interface SimulationOptions {
  readonly seed: number
  /** The workload. Default: everything except transactions. */
  readonly cast?: Cast
  /** Virtual time of work and faults. */
  readonly durationMs?: number
  readonly settings?: Settings
  readonly faults?: readonly FaultName[]
  readonly breakage?: Breakage
  /** Whether all topics are tiered. Default: for every fourth seed. */
  readonly tiered?: boolean
  /** The value of `ottla.like`, or null for none. Default: a release for every fifth seed. */
  readonly like?: Release | null
}

export interface SimulationResult {
  readonly seed: number
  readonly trace: string
  readonly events: number
  readonly virtualMs: number
  readonly operations: number
  readonly settings: Settings
  readonly faults: readonly string[]
  /** Of each machine. */
  readonly replays: readonly Replays[]
  /** Undefined without tiered storage. */
  readonly tiering: TieringFigures | undefined
  /** Violated promises; empty if the run succeeded. */
  /** How often a follower has given up a compacted log, and copied it again. */
  readonly copiesAgain?: number
  /** How often the checks have looked at a partition that was idle in a fetch session. */
  readonly idleLooks?: number
  readonly broken: readonly string[]
  readonly history: History
  readonly log: readonly string[]
}

const DURATION_MS = 15_000
const SETTLE_MS = 10_000
const SETTLE_LIMIT_MS = 300_000
/**
 * Long enough for all sessions to expire, for retention to run (5 min), and for its files to be
 * deleted (1 min).
 */
const QUIET_MS = 480_000

/**
 * Runs a simulation: a broker with clients and faults, recovery, a final reading, and the checks.
 */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const simulation = new Simulation(options)
  return simulation.world.failingOnRejections(() => simulation.run())
}

class Simulation {
  readonly world: World
  readonly #options: SimulationOptions
  readonly #history = new History()
  readonly #internet: SimInternet
  readonly #broker: SimBroker
  readonly #settings: Settings
  readonly #scene: Scene
  readonly #faults: Faults
  readonly #cast: Cast
  readonly #tiering: Tiering | undefined
  #timersAtStart = 0

  constructor(options: SimulationOptions) {
    const {
      seed,
      settings,
      breakage,
      faults,
      cast = everyday,
      tiered = isTieredSeed(seed),
      like = likeOfSeed(seed, cast),
    } = options
    this.#cast = cast
    this.#options = options
    const world = new World(seed)
    this.world = world
    this.#internet = new SimInternet(world)
    const tiering = tiered ? new Tiering(world, breakage) : undefined
    this.#tiering = tiering
    this.#settings = {
      ...likeSettings(like),
      ...(settings ?? drawSettings(world.random.fork())),
      ...tiering?.settings,
      ...cast.settings,
      ...breakage?.settings,
    }
    this.#broker = new SimBroker({
      world,
      internet: this.#internet,
      name: 'broker',
      settings: this.#settings,
      storeFor: tiering?.storeFor,
      ...(breakage?.diskSeenBy === undefined ? {} : { diskSeenBy: breakage.diskSeenBy }),
    })
    this.#scene = new Scene({
      world,
      internet: this.#internet,
      history: this.#history,
      addressOf: () => this.#broker.address,
      partitions: cast.partitions,
      trimmed: cast.trimmed,
      readersAreStale: breakage?.readersAreStale ?? false,
      committedIsIgnored: breakage?.committedIsIgnored ?? false,
      topicConfigs: tiering?.topicConfigs,
      release: like === null ? undefined : factsOf(like),
    })
    const recorder = new Recorder(world, this.#history)
    this.#faults = new Faults(world, this.#broker, this.#internet, recorder, faults)
  }

  async run(): Promise<SimulationResult> {
    const broken: string[] = []
    try {
      await this.#live()
    } catch (error) {
      broken.push(error instanceof Error ? (error.stack ?? error.message) : String(error))
    }
    broken.push(...brokenPromises(checks, this.#history))
    return {
      seed: this.#options.seed,
      trace: this.world.trace,
      events: this.world.events,
      virtualMs: this.world.nowMs,
      operations: this.#history.operations.length,
      settings: this.#settings,
      faults: [...this.#faults.injected, ...(this.#tiering?.faults ?? [])],
      tiering: this.#tiering?.figures,
      replays: [this.#broker.replays],
      broken,
      history: this.#history,
      log: this.#broker.logger.lines,
    }
  }

  async #live(): Promise<void> {
    const { world } = this
    this.#broker.start()
    await world.runUntil(() => this.#broker.isUp, 10_000, 'the first start')
    await world.finish(this.#cast.prepare(this.#scene), 60_000, 'topics')
    await this.#tiering?.untilIdle()
    this.#timersAtStart = this.#broker.pendingTimers
    const forgetsItself = this.#options.breakage?.producersForgetThemselves ?? false
    const clients = this.#cast.work(this.#scene, forgetsItself)
    const faults = this.#faults.run()
    this.#tiering?.begin(this.#scene, [this.#broker])
    await world.finish(
      world.sleep(this.#options.durationMs ?? DURATION_MS),
      SETTLE_LIMIT_MS,
      'work',
    )
    this.#faults.heal()
    this.#tiering?.heal()
    await world.finish(faults, SETTLE_LIMIT_MS, 'the last fault')
    await world.runUntil(() => this.#broker.isUp, SETTLE_LIMIT_MS, 'the broker is up again')
    await this.#tiering?.hangAndHeal(this.#scene, [this.#broker])
    this.#scene.isEnding = true
    await world.finish(clients, SETTLE_LIMIT_MS, 'clients end')
    await this.#tiering?.end()
    // Lets operations finish that a slow disk had delayed.
    await world.finish(world.sleep(SETTLE_MS), SETTLE_LIMIT_MS, 'the disk is done')
    if (world.random.oneIn(2)) await this.#stopCleanly()
    await world.finish(this.#cast.readAll(this.#scene), SETTLE_LIMIT_MS, 'the last reading')
    await this.#beQuiet()
  }

  /** Stops the broker, cuts the power and restarts it: a clean stop must have synced everything. */
  async #stopCleanly(): Promise<void> {
    const { world } = this
    await world.finish(this.#broker.stop(), 60_000, 'the broker stops')
    this.#broker.disk.cutPower()
    this.#broker.start()
    await world.runUntil(() => this.#broker.isUp, 60_000, 'the start after a clean stop')
  }

  async #beQuiet(): Promise<void> {
    const { world } = this
    this.#scene.closeClients()
    await world.finish(world.sleep(QUIET_MS), 2 * QUIET_MS, 'quiet')
    await this.#tiering?.untilIdle()
    new Recorder(world, this.#history).add('world', world.nowMs, 'ok', {
      action: 'quiet',
      counts: {
        connections: this.#internet.connectionsOf('broker'),
        fetchedBytes: this.#broker.fetchedBytes,
        timers: Math.max(0, this.#broker.pendingTimers - this.#ownTimers()),
      },
    })
    await world.finish(this.#broker.stop(), 60_000, 'the last stop')
  }

  /**
   * Timers of a broker without clients: those it had after the start, and one per coordinator
   * partition.
   */
  #ownTimers(): number {
    return this.#timersAtStart + this.#cast.coordinatorPartitions(this.#settings)
  }
}
