import { factsOf } from '../../src/config/like/facts.ts'
import type { Release } from '../../src/config/like/releases.ts'
import { blackout } from './blackout.ts'
import type { Settings, SimBroker } from './broker.ts'
import { checks } from './checks/all.ts'
import { brokenPromises, type Check } from './checks/check.ts'
import { highWatermarkNeverBack } from './checks/high-watermark-never-back.ts'
import { logStartNeverBack } from './checks/log-start-never-back.ts'
import { topicsAreRegisters } from './checks/topic-lifetime.ts'
import { keyOf, type Partition } from './client.ts'
import { LOG_DIRECTORIES, SimCluster } from './cluster.ts'
import { CopyWatch } from './copy-watch.ts'
import { FileDamage, strikeEachReplica } from './file-damage.ts'
import { History } from './history.ts'
import { IdleWatch } from './idle-watch.ts'
import { likeOfSeed, likeSettings } from './like.ts'
import { SimInternet } from './network.ts'
import { type DiskPace, NORMAL_PACE } from './paced-disk.ts'
import { Recorder } from './recorder.ts'
import { copiesAgainOn, requireSameState } from './replica-state.ts'
import type { SimulationResult } from './simulate.ts'
import { isTieredSeed, Tiering } from './tiering.ts'
import type { Cast } from './workload/cast.ts'
import { IdleTopic } from './workload/idle.ts'
import { Scene } from './workload/scene.ts'
import { transactions } from './workload/transactions.ts'
import { World } from './world.ts'

const DURATION_MS = 20_000
const HEAL_LIMIT_MS = 120_000
const SETTLE_MS = 5_000

/** Brokers that a fault affects. With `nobody`, connections are reset instead. */
const VICTIMS = ['coordinator', 'leader', 'controller', 'two', 'all', 'nobody'] as const
/**
 * A crash of the process or the machine, also one that damages derived files, or any one file;
 * damage to a segment of a node that keeps running; a network partition
 * (incoming traffic, outgoing traffic, or both); a full, slow or failing disk, or an empty one in
 * its place; a step of the wall clock, or a process that is suspended (SIGSTOP). Partitions only
 * block traffic between brokers.
 */
const BLOWS = [
  'process',
  'power',
  'damage',
  'any file',
  'running',
  'sync fails',
  'write fails',
  'replaced',
  'deaf',
  'mute',
  'cut off',
  'full',
  'slow',
  'clock',
  'suspended',
  'suspended',
] as const
/**
 * These are over soon, so that a short run has several. `full start` is a power cut after which
 * replay finds no space. With `power twice`, a broker comes back with records that no other has,
 * truncates them, and loses power again.
 */
const CRASHES = [
  'power',
  'power',
  'process',
  'damage',
  'sync fails',
  'full start',
  'power twice',
  'power twice',
  'power twice',
] as const
/** With `each replica`, all replicas of a partition are damaged at once, in different batches. */
const DAMAGE = ['any file', 'running', 'each replica'] as const
/** A blackout is a power cut of all nodes that meets one bad disk. */
const BLACKOUTS = ['blackout'] as const
/** Every second seed mixes blackouts with all other faults. */
const MIXED = [...BLOWS, 'blackout', 'blackout'] as const
type Blow = (typeof MIXED | typeof CRASHES | typeof DAMAGE)[number]
/** The default, which no run fills, and two limits at which the files take turns all the time. */
const WAL_LIMITS: readonly Settings[] = [
  {},
  { 'ottla.log.wal.max.bytes': '1048576' },
  { 'ottla.log.wal.max.bytes': '131072' },
]
/** Two seeds in five have budgets that the small requests of the workloads fill. */
const BUDGETS: readonly Settings[] = [{}, {}, smallBudgets(1_024), {}, smallBudgets(2_048)]
/** Every seventh seed has disks on which several frames of the write-ahead log are in flight. */
const STEADY_PACE: DiskPace = { ...NORMAL_PACE, syncMaxMs: 1.5, syncExtraMs: 6 }
const HOUR_MS = 3_600_000
/** The scrub runs beside all other faults, none of which it must take for damage. */
const SCRUB: Settings = {
  'ottla.log.scrub.interval.ms': '2000',
  'ottla.log.scrub.bytes.per.second': '100000000',
}

/**
 * Compacts the internal topics all the time. Tombstones outlast the start of a coordinator, but not
 * the absence of a broker.
 */
const UPKEEP: Settings = {
  'offsets.topic.segment.bytes': '2000',
  'transaction.state.log.segment.bytes': '2000',
  'share.coordinator.state.topic.segment.bytes': '2000',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.min.cleanable.ratio': '0',
  'log.cleaner.delete.retention.ms': '5000',
}

/** Files of one of the log directories, or of the metadata log. */
const FAILING = [/^\/data\//, /^\/more\//, /__cluster_metadata/] as const

/**
 * Replicas of a partition after a move; null cancels a move. Two are enough for
 * min.insync.replicas.
 */
const PLACES = [[0, 1, 2], [2, 0, 1], [0, 1], [1, 2], [2, 0], null] as const

/**
 * A new leader starts with the high watermark that it had as a follower, which may be lower. It may
 * also have records that retention has deleted on the previous one; `deletedStaysDeleted` checks
 * those that DeleteRecords has deleted. The metadata of a broker may be older than a change that
 * another one has answered.
 */
const NOT_IN_CLUSTERS: readonly Check[] = [
  highWatermarkNeverBack,
  logStartNeverBack,
  topicsAreRegisters,
]
const clusterChecks = checks.filter((check) => !NOT_IN_CLUSTERS.includes(check))

/**
 * Runs a workload on three brokers that crash, hang or lose contact, while partitions move between
 * them; then the checks.
 */
export async function simulateCluster(options: {
  readonly seed: number
  /** The workload. Default: transactions. */
  readonly cast?: Cast
  readonly durationMs?: number
  /**
   * Compacts the internal topics all the time, and moves logs between the directories of their
   * brokers.
   */
  readonly upkeep?: boolean
  /** Only crashes, most of them power cuts, in quick succession. */
  readonly crashes?: boolean
  /** Only damage to files, each after the last has healed. */
  readonly damage?: boolean
  /** Only blackouts, each after the last has healed. */
  readonly blackouts?: boolean
  /** Whether all topics are tiered. Default: for every fourth seed. */
  readonly tiered?: boolean
  /** The value of `ottla.like`, or null for none. Default: a release for every fifth seed. */
  readonly like?: Release | null
}): Promise<SimulationResult> {
  const { seed, cast = transactions, upkeep = false, crashes = false, damage = false } = options
  const { tiered = isTieredSeed(seed), like = likeOfSeed(seed, cast) } = options
  const usual = seed % 2 === 0 ? MIXED : BLOWS
  const blows = options.blackouts ? BLACKOUTS : damage ? DAMAGE : crashes ? CRASHES : usual
  const simulation = new ClusterSimulation(seed, cast, like, { upkeep, blows, tiered })
  const { durationMs = DURATION_MS } = options
  return simulation.world.failingOnRejections(() => simulation.run(durationMs))
}

function smallBudgets(bytes: number): Settings {
  return {
    'queued.max.request.bytes': String(bytes),
    'ottla.log.unwritten.max.bytes': String(bytes / 2),
    'replica.fetch.response.max.bytes': String(bytes),
  }
}

class ClusterSimulation {
  readonly world: World
  readonly #history = new History()
  readonly #internet: SimInternet
  readonly #cluster: SimCluster
  readonly #scene: Scene
  readonly #cast: Cast
  readonly #faults: string[] = []
  readonly #settings: Settings
  readonly #pace: DiskPace
  readonly #hasUpkeep: boolean
  readonly #blows: readonly Blow[]
  /** True if faults are short, and follow each other quickly. */
  readonly #isQuick: boolean
  readonly #damage = new Map<SimBroker, FileDamage>()
  readonly #tiering: Tiering | undefined
  readonly #idleWatch = new IdleWatch()
  readonly #hadBadDisk = new Set<SimBroker>()
  #isHealing = false
  #hasDamaged = false

  constructor(
    seed: number,
    cast: Cast,
    like: Release | null,
    { upkeep, blows, tiered }: { upkeep: boolean; blows: readonly Blow[]; tiered: boolean },
  ) {
    this.#cast = cast
    this.#hasUpkeep = upkeep
    this.#blows = blows
    this.#isQuick = blows !== BLOWS && blows !== MIXED
    const world = new World(seed)
    this.world = world
    const tiering = tiered ? new Tiering(world) : undefined
    this.#tiering = tiering
    const walLimit = WAL_LIMITS[seed % WAL_LIMITS.length]
    this.#settings = {
      ...likeSettings(like),
      ...SCRUB,
      ...tiering?.settings,
      ...cast.settings,
      ...walLimit,
      ...BUDGETS[seed % BUDGETS.length],
      ...(upkeep ? UPKEEP : {}),
    }
    this.#internet = new SimInternet(world)
    const cluster = new SimCluster(world, this.#internet, this.#settings, tiering?.storeFor)
    this.#cluster = cluster
    this.#pace = seed % 7 === 3 ? STEADY_PACE : NORMAL_PACE
    for (const broker of cluster.brokers) broker.pace = this.#pace
    this.#scene = new Scene({
      world,
      internet: this.#internet,
      history: this.#history,
      addressOf: (wanted) => cluster.addressOf(wanted),
      partitions: cast.partitions,
      trimmed: cast.trimmed,
      readersAreStale: false,
      committedIsIgnored: false,
      topicConfigs: tiering?.topicConfigs,
      release: like === null ? undefined : factsOf(like),
    })
    const recorder = new Recorder(world, this.#history)
    const copies = new CopyWatch(world, [...cast.partitions, ...cast.coordinators])
    for (const broker of cluster.brokers) {
      copies.watch(broker)
      this.#damage.set(broker, new FileDamage(broker.disk, world.random.fork()))
      broker.onEnd = (kind) =>
        recorder.add('world', world.nowMs, 'ok', { action: 'crash', kind, flushPolicy: 'sync' })
    }
  }

  async run(durationMs: number): Promise<SimulationResult> {
    const broken: string[] = []
    try {
      await this.#live(durationMs)
    } catch (error) {
      broken.push(error instanceof Error ? (error.stack ?? error.message) : String(error))
    }
    broken.push(...brokenPromises(clusterChecks, this.#history))
    const { seed, trace, events, nowMs } = this.world
    return {
      seed,
      trace,
      events,
      virtualMs: nowMs,
      operations: this.#history.operations.length,
      settings: this.#settings,
      faults: [...this.#faults, ...(this.#tiering?.faults ?? [])],
      tiering: this.#tiering?.figures,
      replays: this.#cluster.brokers.map(({ replays }) => replays),
      copiesAgain: copiesAgainOn(this.#cluster.brokers).length,
      idleLooks: this.#idleWatch.looks,
      broken,
      history: this.#history,
      log: this.#cluster.brokers.flatMap(({ logger }, id) =>
        logger.lines.map((line) => `${id} ${line}`),
      ),
    }
  }

  async #live(durationMs: number): Promise<void> {
    const { world } = this
    const { brokers } = this.#cluster
    for (const broker of brokers) broker.start()
    await this.#whole('the first start')
    await world.finish(this.#cast.prepare(this.#scene), 60_000, 'topics')
    const idle = world.seed % 3 === 1 ? new IdleTopic(this.#scene, brokers) : undefined
    if (idle !== undefined) await world.finish(idle.prepare(), 60_000, 'the idle topic')
    await this.#whole('topics')
    const clients = Promise.all([
      this.#cast.work(this.#scene, false),
      idle?.work(),
      this.#idleWatch.run(world, brokers, () => this.#scene.isEnding),
    ])
    this.#tiering?.begin(this.#scene, brokers)
    const faults = Promise.all([
      this.#strikeAgainAndAgain(),
      this.#moveAgainAndAgain(),
      this.#shrinkDuringFaults(),
      ...(this.#hasUpkeep ? [this.#moveLogs()] : []),
    ])
    await world.finish(world.sleep(durationMs), 2 * durationMs, 'work')
    this.#isHealing = true
    this.#tiering?.heal()
    await world.finish(faults, HEAL_LIMIT_MS, 'the last fault')
    await this.#whole('healing')
    await this.#tiering?.hangAndHeal(this.#scene, brokers)
    this.#scene.isEnding = true
    await world.finish(clients, HEAL_LIMIT_MS, 'clients end')
    await this.#tiering?.end()
    await world.finish(world.sleep(this.#cast.settleMs ?? SETTLE_MS), HEAL_LIMIT_MS, 'quiet')
    await world.finish(this.#cast.readAll(this.#scene), HEAL_LIMIT_MS, 'the last reading')
    this.#scene.closeClients()
    await this.#whole('the end')
    const { partitions, unclean = [] } = this.#cast
    const compared = [...partitions, ...unclean]
    // After a full disk, a follower pauses for longer than the shortest time to settle.
    const endsOf = (partition: Partition) =>
      new Set(brokers.flatMap((broker) => broker.replicaOf(partition)?.log.writtenOffset ?? []))
    const haveCaughtUp = () => compared.every((partition) => endsOf(partition).size <= 1)
    if (!haveCaughtUp()) await world.finish(world.sleep(SETTLE_MS), HEAL_LIMIT_MS, 'catching up')
    for (const partition of compared) this.#requireEqualReplicas(partition)
    for (const partition of this.#cast.coordinators) requireSameState(brokers, partition)
    const [copy] = this.#hasDamaged ? [] : copiesAgainOn(brokers)
    if (copy !== undefined) throw new Error(`no-needless-copy: ${copy}`)
    const lines = this.#hasDamaged ? [] : brokers.flatMap(({ logger }) => logger.lines)
    const alarm = lines.find((line) => line.includes('stored batches are damaged'))
    if (alarm !== undefined) throw new Error(`no-false-damage: ${alarm}`)
    // A damaged log cannot be compared, so it keeps a copy even of an end that was not committed.
    const good = brokers.filter((broker) => !this.#hadBadDisk.has(broker))
    const files = good.flatMap(({ disk }) => disk.files())
    const aside = files.find((file) => file.includes('.truncated_'))
    if (aside !== undefined) throw new Error(`nothing-set-aside: ${aside}`)
  }

  /** Once nothing is written anymore, all replicas of a partition end with the same bytes. */
  #requireEqualReplicas(partition: Partition): void {
    const logs = this.#cluster.logsOf(partition, this.#hasDamaged)
    const longest = logs.reduce((a, b) => (a.length >= b.length ? a : b), Buffer.alloc(0))
    const isTrimmed = this.#tiering !== undefined || this.#cast.trimmed.includes(partition)
    const isEnd = (log: Buffer) => longest.subarray(longest.length - log.length).equals(log)
    const agree = (log: Buffer) => isEnd(log) && (isTrimmed || log.length === longest.length)
    if (logs.length > 0 && logs.every(agree)) return
    const sizes = logs.map(({ length }) => `${length} bytes`).join(', ')
    throw new Error(`equal-replicas: the replicas of ${keyOf(partition)} differ: ${sizes}`)
  }

  #whole(why: string): Promise<void> {
    return this.world.runUntil(() => this.#cluster.isWhole, HEAL_LIMIT_MS, `all in sync: ${why}`)
  }

  /**
   * Moves partitions between brokers, also those of the coordinators, while other faults happen.
   */
  async #moveAgainAndAgain(): Promise<void> {
    const random = this.world.random.fork()
    const client = this.#scene.client('mover', random)
    const moved = [...this.#cast.partitions, ...this.#cast.coordinators]
    while (!this.#isHealing) {
      await this.#scene.pause(random, 3_000)
      const [partition, replicas] = [random.pick(moved), random.pick(PLACES)]
      await this.#scene.attempt(() => client.reassign(partition, replicas))
    }
  }

  /** Moves partitions to fewer replicas just when one that stays is out of sync. */
  async #shrinkDuringFaults(): Promise<void> {
    const random = this.world.random.fork()
    const client = this.#scene.client('shrinker', random)
    while (!this.#isHealing) {
      await this.world.sleep(100)
      const partition = random.pick([...this.#cast.partitions, ...this.#cast.coordinators])
      const replicas = this.#cluster.leaderAndLagging(partition)
      if (replicas === undefined) continue
      await this.#scene.attempt(() => client.reassign(partition, replicas))
      await this.#scene.pause(random, 5_000)
    }
  }

  /** Moves logs between the directories of their brokers. */
  async #moveLogs(): Promise<void> {
    const random = this.world.random.fork()
    const client = this.#scene.client('shifter', random)
    const { partitions, coordinators, unclean = [] } = this.#cast
    const moved = [...partitions, ...coordinators, ...unclean]
    while (!this.#isHealing) {
      await this.#scene.pause(random, 500)
      const { address } = random.pick(this.#cluster.brokers)
      const [partition, path] = [random.pick(moved), random.pick(LOG_DIRECTORIES)]
      await this.#scene.attempt(() => client.moveLog(address, partition, path))
    }
  }

  async #strikeAgainAndAgain(): Promise<void> {
    const { world } = this
    const random = world.random.fork()
    while (!this.#isHealing) {
      for (const damage of this.#damage.values()) if (random.oneIn(2)) damage.remember()
      if (this.#tiering !== undefined && random.oneIn(2)) this.#tiering.damage.remember()
      await world.sleep(random.between(300, this.#isQuick ? 1_200 : 5_000))
      if (this.#isHealing) return
      const whom = random.pick(VICTIMS)
      const blow = random.pick(this.#blows)
      this.#faults.push(`${world.nowMs.toFixed(1)} ms: ${whom}, ${blow}`)
      world.note(whom)
      const victims = this.#victims(whom)
      if (blow === 'blackout') {
        if (this.#cluster.isWhole)
          await this.#blackout(
            victims.length === 1 ? victims[0]! : random.pick(this.#cluster.brokers),
          )
      } else if (victims.length === 0) {
        this.#internet.traits = { maxDelayMs: random.between(1, 50), resetOneIn: 30 }
        await world.sleep(random.between(100, 3_000))
        this.#internet.traits = { maxDelayMs: 2, resetOneIn: 0 }
      } else if (blow === 'process' || blow === 'power') {
        await this.#cluster.crash(victims, blow, random.between(10, this.#isQuick ? 500 : 7_000))
      } else if (blow === 'damage') {
        await this.#cluster.crash(
          victims,
          random.pick(['process', 'power'] as const),
          500,
          (broker) => this.#damage.get(broker)!.strikeDerived(),
        )
      } else if (blow === 'any file') {
        if (this.#tiering !== undefined && random.oneIn(2)) {
          this.#faults.push(`${world.nowMs.toFixed(1)} ms: ${this.#tiering.damage.strikeAny()}`)
        } else if (this.#cluster.isWhole) await this.#damageAnyFile(random.pick(victims))
      } else if (blow === 'running') {
        if (this.#cluster.isWhole) await this.#damageRunning(random.pick(victims))
      } else if (blow === 'each replica') {
        if (this.#cluster.isWhole) await this.#damageEachReplica()
      } else if (blow === 'sync fails' || blow === 'write fails') {
        await this.#failDisks(victims, blow === 'sync fails' ? 'sync' : 'write')
      } else if (blow === 'replaced') {
        // More than one disk at a time would be too many.
        const [victim] = this.#cluster.isWhole ? victims : []
        if (victim !== undefined) {
          await this.#cluster.crash([victim], 'process', 500, ({ disk }) => disk.loseMount('more'))
        }
      } else if (blow === 'full') {
        for (const { disk } of victims) disk.capacityBytes = disk.usedBytes() + random.below(20_000)
        await world.sleep(random.between(10, 20_000))
        for (const { disk } of victims) disk.capacityBytes = Number.MAX_SAFE_INTEGER
      } else if (blow === 'power twice') {
        const one = [random.pick(victims)]
        await this.#cluster.separate(one, 'cut off', random.between(100, 400))
        await this.#cluster.crash(one, 'power', 50)
        await world.sleep(random.between(300, 1_500))
        await this.#cluster.crash(one, 'power', 50)
      } else if (blow === 'full start') {
        await this.#cluster.crash(victims, 'power', 100, ({ disk }) => {
          disk.capacityBytes = disk.usedBytes() + random.below(2_000)
        })
        await world.sleep(random.between(10, 2_000))
        for (const { disk } of victims) disk.capacityBytes = Number.MAX_SAFE_INTEGER
      } else if (blow === 'slow') {
        for (const broker of victims) {
          broker.pace = { syncMaxMs: random.between(300, 20_000), otherMaxMs: 20 }
        }
        await world.sleep(random.between(10, 20_000))
        for (const broker of victims) broker.pace = this.#pace
      } else if (blow === 'clock') {
        const stepMs = random.pick([HOUR_MS, -24 * HOUR_MS, 1_000, -1_000])
        for (const broker of victims) broker.stepClock(stepMs)
      } else if (blow === 'suspended') {
        await this.#cluster.suspend(victims, random.between(10, 20_000), random.oneIn(2))
      } else await this.#cluster.separate(victims, blow, random.between(10, 20_000))
    }
  }

  /** The next fault waits until the node has healed: until then, the others have the only copies. */
  async #damageAnyFile(victim: SimBroker): Promise<void> {
    const { world } = this
    const end = world.random.pick(['stop', 'process', 'power'] as const)
    if (end === 'stop') await victim.stop()
    else victim.crash(end)
    const what = this.#damage.get(victim)!.strikeAny()
    this.#faults.push(`${world.nowMs.toFixed(1)} ms: ${victim.name}, ${end}, ${what}`)
    await world.sleep(world.random.between(10, 500))
    victim.start()
    await this.#healed(victim)
  }

  async #blackout(bad: SimBroker): Promise<void> {
    const note = (text: string) => this.#faults.push(`${this.world.nowMs.toFixed(1)} ms: ${text}`)
    // A record that was acknowledged with one copy need not survive a bad disk.
    this.#scene.leastInSync = 2
    while (this.#scene.tunedInSync < 2 || !this.#cluster.isWhole) await this.world.sleep(100)
    await blackout(this.world, this.#cluster, { bad, damage: this.#damage.get(bad)! }, note)
    this.#scene.leastInSync = 1
    this.#hadBadDisk.add(bad)
    // After the last fault, more records would only cost time.
    this.#scene.isEnding ||= this.#isHealing && this.#tiering === undefined
    await this.#healed(bad)
  }

  async #damageRunning(victim: SimBroker): Promise<void> {
    const what = this.#damage.get(victim)!.strikeSegment()
    this.#faults.push(`${this.world.nowMs.toFixed(1)} ms: ${victim.name}, running, ${what}`)
    await this.#healed(victim)
  }

  async #damageEachReplica(): Promise<void> {
    const { random, nowMs } = this.world
    const { brokers } = this.#cluster
    const partition = random.pick([...this.#cast.partitions, ...this.#cast.coordinators])
    const offsets = strikeEachReplica(brokers, partition, random)
    this.#faults.push(`${nowMs.toFixed(1)} ms: ${keyOf(partition)}, offsets ${offsets}`)
    await Promise.all(brokers.map((broker) => this.#healed(broker)))
  }

  /** Waits until a pass of the scrub that began after the damage has left nothing to heal. */
  async #healed(victim: SimBroker): Promise<void> {
    this.#hasDamaged = true
    const scrubbers = () => victim.context?.replicas.directories().map(({ scrubber }) => scrubber!)
    for (let passes = 0; passes < 2; passes++) {
      const before = scrubbers()?.map(({ endedMs }) => endedMs)
      do await this.world.sleep(100)
      while (!scrubbers()?.every(({ endedMs }, at) => endedMs !== before?.[at]))
    }
    const isWhole = () => scrubbers()?.every(({ damagedCount }) => damagedCount === 0)
    do await this.world.sleep(500)
    while (!isWhole() || !this.#cluster.isWhole)
  }

  /**
   * One operation fails in one directory of each disk. Only a new process uses that directory
   * again.
   */
  async #failDisks(victims: readonly SimBroker[], operation: 'sync' | 'write'): Promise<void> {
    const { random } = this.world
    const path = random.pick(FAILING)
    const code = random.pick(['EIO', 'ENOSPC'])
    const healed = victims.map(({ disk }) => disk.inject({ operation, path, code, times: 1 }))
    await this.world.sleep(random.between(10, this.#isQuick ? 500 : 10_000))
    for (const heal of healed) heal()
    await this.#cluster.crash(victims, random.pick(['process', 'power'] as const), 500)
  }

  #victims(whom: (typeof VICTIMS)[number]): readonly SimBroker[] {
    const cluster = this.#cluster
    const { random } = this.world
    const running = cluster.brokers.filter(({ isUp }) => isUp)
    switch (whom) {
      case 'coordinator': {
        const found = cluster.leaderOf(random.pick(this.#cast.coordinators))
        return found === undefined ? [] : [found]
      }
      case 'leader': {
        const found = cluster.leaderOf(random.pick(this.#cast.partitions))
        return found === undefined ? [] : [found]
      }
      case 'controller':
        return running.filter(({ isController }) => isController)
      case 'two':
        return running.slice(1)
      case 'all':
        return running
      case 'nobody':
        return []
    }
  }
}
