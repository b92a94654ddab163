import { ErrorCode } from '#protocol'
import { batchesOf } from '../../src/broker/log/wal/format.ts'
import { lastOffsetOf } from '../../src/records/batch.ts'
import { buildBatch } from '../../src/records/build.ts'
import type { Settings, SimBroker } from './broker.ts'
import type { Partition } from './client.ts'
import { AGED, AGED_CONFIGS, DeletionWatch } from './deletion-watch.ts'
import { History } from './history.ts'
import { IdleWatch } from './idle-watch.ts'
import { controllerOf, Machines, OFFSETS, ORDERS, TRANSACTIONS } from './machines.ts'
import { requireAgreement, segmentsOn, valuesIn } from './replica-contents.ts'
import { copiesAgainOn, requireSameState } from './replica-state.ts'
import type { SimulationResult } from './simulate.ts'
import { narrowLinks, wrongClocks } from './surroundings.ts'
import { isTieredSeed, Tiering } from './tiering.ts'
import { KeyedWriter } from './workload/keyed-writer.ts'

const LAYOUTS = [
  { nodes: 3, voters: 3 },
  { nodes: 3, voters: 3 },
  { nodes: 4, voters: 3 },
  { nodes: 3, voters: 1 },
] as const
const COMPACTED = { 'cleanup.policy': 'compact', 'segment.bytes': '600' }
/** All compacted logs are cleaned often, and soon lose their tombstones and markers. */
const COMPACTION: Settings = {
  'offsets.topic.num.partitions': '1',
  'offsets.topic.segment.bytes': '800',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.segment.bytes': '1500',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  'transactional.id.expiration.ms': '4000',
  'transaction.remove.expired.transaction.cleanup.interval.ms': '1000',
  'log.cleaner.backoff.ms': '500',
  'log.cleaner.min.cleanable.ratio': '0',
  'log.cleaner.delete.retention.ms': '200',
}
/** The longest pause of each topic's producer. A quiet topic lets a late node take over. */
const PAUSES_MS = { orders: 600, quiet: 8_000, compacted: 800, single: 3_000, trimmed: 600 }
const PARTITIONS = Object.keys(PAUSES_MS).map((topic) => ({ topic, index: 0 }))
const TRIMMED = { topic: 'trimmed', index: 0 }
/** A compacted topic with two replicas. It has unclean elections unless all disks are sound. */
const UNCLEAN = { topic: 'unclean', index: 0 }
const KEYED = [{ topic: 'compacted', index: 0 }, UNCLEAN]
const LOADED = [...KEYED, OFFSETS, TRANSACTIONS]
/** Most seeds wait less for nodes that are down, so that a late one costs less time. */
const SHORT_WAITS: Settings = {
  'ottla.unclean.recovery.timeout.ms': '1000',
  'broker.session.timeout.ms': '2000',
}
const EARLIEST = -2
const LIMIT_MS = 600_000
const HEAL_LIMIT_MS = 120_000
const IN_A_SNAPSHOT = /the process exits.*another history.*snapshot/
const NO_MAJORITY = /error a voter has another history/

/**
 * Ends all nodes again and again, lets any number of them go back to copies of their disks, and
 * starts them up to minutes apart. Records may be lost then, but never without a word. In every
 * third seed all disks are sound, and nothing may be lost or reported as lost. All links are slow,
 * and all wall clocks are wrong at times.
 */
export function simulateRestores(options: {
  readonly seed: number
  readonly tiered?: boolean
}): Promise<SimulationResult> {
  const run = new Machines(options.seed)
  const simulation = new RestoreSimulation(run, options.tiered ?? isTieredSeed(options.seed))
  return run.world.failingOnRejections(() => simulation.result())
}

class RestoreSimulation {
  readonly #run: Machines
  readonly #settings: Settings
  readonly #tiering: Tiering | undefined
  /** A node that is this late finds the others serving. */
  readonly #lateMs: number
  readonly #faults: string[] = []
  readonly #acknowledged = new Set<string>()
  /** The acknowledged values that must survive. */
  readonly #promised = new Set<string>()
  /** The values that each disk has had at a start, since it last went back to a copy. */
  readonly #held = new Map<SimBroker, Set<string>>()
  readonly #copies = new Map<SimBroker, (() => void)[]>()
  readonly #running = new Set<SimBroker>()
  readonly #deletions: DeletionWatch
  /** Counts the times that all nodes have ended. */
  #era = 0
  #hasRestored = false
  #isEnding = false

  constructor(run: Machines, isTiered: boolean) {
    this.#run = run
    const { random } = run.world
    const { nodes, voters } = random.pick(LAYOUTS)
    const ids = [...Array(nodes).keys()]
    const isPatient = random.oneIn(8)
    this.#lateMs = isPatient ? 35_000 : 9_000
    this.#tiering = isTiered ? new Tiering(run.world) : undefined
    this.#settings = {
      ...this.#tiering?.settings,
      ...(isPatient ? {} : SHORT_WAITS),
      'controller.quorum.voters': ids
        .slice(0, voters)
        .map((id) => `${id}@${controllerOf(id)}`)
        .join(),
      'default.replication.factor': '3',
      'min.insync.replicas': random.pick(['1', '2']),
      'replica.high.watermark.checkpoint.interval.ms': '5000',
      'log.retention.check.interval.ms': '1000',
      ...COMPACTION,
      // With small fetches, faults meet followers that have copied a part of a compacted log.
      'replica.fetch.max.bytes': random.pick(['200', '1048576']),
      // This applies to the internal topics. The others have values of their own.
      'unclean.leader.election.enable': String(!this.#isSound && random.oneIn(3)),
      'metadata.log.max.record.bytes.between.snapshots': random.oneIn(4) ? '3000' : '20000000',
    }
    for (const id of ids) {
      const roles = id < voters ? 'broker,controller' : 'broker'
      run.add({ ...this.#settings, 'process.roles': roles }, this.#tiering?.storeFor)
      this.#held.set(run.node(id), new Set())
      this.#copies.set(run.node(id), [])
    }
    this.#deletions = new DeletionWatch(run, [ORDERS, TRIMMED], this.#tiering)
    narrowLinks(run.world, run.internet, run.nodes, random.fork())
  }

  get #isSound(): boolean {
    return this.#run.world.seed % 3 === 0
  }

  async result(): Promise<SimulationResult> {
    const broken = await this.#live().then(
      () => [],
      (error: Error) => [error.stack ?? error.message],
    )
    const { nodes, world } = this.#run
    const { seed, trace, events, nowMs: virtualMs } = world
    return {
      ...{ seed, trace, events, virtualMs, broken },
      operations: this.#acknowledged.size,
      settings: this.#settings,
      faults: this.#faults,
      copiesAgain: copiesAgainOn(nodes).length,
      tiering: this.#tiering?.figures,
      replays: nodes.map(({ replays }) => replays),
      history: new History(),
      log: nodes.flatMap(({ logger }, id) => logger.lines.map((line) => `${id} ${line}`)),
    }
  }

  async #live(): Promise<void> {
    const run = this.#run
    const { world, nodes } = run
    for (const node of nodes) this.#start(node)
    await run.until(() => nodes.every(({ isUp }) => isUp))
    const tiered = this.#tiering && { ...this.#tiering.topicConfigs, 'segment.bytes': '600' }
    const clean = { 'unclean.leader.election.enable': 'false' }
    await run.createTopic(AGED.topic, { ...tiered, ...AGED_CONFIGS, ...clean })
    for (const { topic } of PARTITIONS) {
      const configs = topic === 'compacted' ? COMPACTED : tiered
      await run.createTopic(topic, { ...configs, ...clean })
    }
    await run.createTopic(UNCLEAN.topic, {
      ...COMPACTED,
      'min.insync.replicas': '1',
      'unclean.leader.election.enable': String(!this.#isSound),
    })
    const first = world.random.below(3)
    await run.finish(run.client.reassign(UNCLEAN, [first, (first + 1) % 3]))
    await run.finish(run.client.reassign({ topic: 'single', index: 0 }, [world.random.below(3)]))
    const producers = Object.entries(PAUSES_MS).map((each) => this.#produce(...each))
    const writers = ['one', 'other'].map((name) =>
      new KeyedWriter(run.clientOptions(name)).run(world, KEYED, () => this.#isEnding),
    )
    const isOver = () => this.#isEnding
    const watches = [
      this.#watch(),
      new IdleWatch().run(world, nodes, isOver),
      this.#deletions.run(isOver),
      wrongClocks(world, nodes, world.random.fork(), { isOver, note: (text) => this.#note(text) }),
    ]
    const work = Promise.all([...producers, ...writers, this.#trim(), ...watches])
    for (let left = world.random.between(2, 3); left > 0; left--) {
      await world.finish(this.#round(left === 1), LIMIT_MS, 'a round')
    }
    await world.finish(this.#heal(), HEAL_LIMIT_MS, 'all in sync')
    this.#isEnding = true
    await world.finish(work, LIMIT_MS, 'the clients end')
    await world.finish(this.#compareAll(), HEAL_LIMIT_MS, 'all replicas are compared')
    await world.finish(this.#checkLosses(), HEAL_LIMIT_MS, 'the last reading')
  }

  #note(text: string): void {
    this.#faults.push(`${this.#run.world.nowMs.toFixed(1)} ms: ${text}`)
  }

  #start(node: SimBroker): void {
    this.#note(`${node.name} starts`)
    for (const value of segmentsOn(node, /-0\//).flatMap(valuesIn)) this.#held.get(node)!.add(value)
    this.#running.add(node)
    node.start()
  }

  #copyDisks(): void {
    const run = this.#run
    this.#note(`copy ${this.#copies.get(run.node(0))!.length}`)
    for (const [id, node] of run.nodes.entries()) this.#copies.get(node)!.push(run.copyDisk(id))
  }

  async #round(isLast: boolean): Promise<void> {
    const { world, nodes, internet } = this.#run
    const { random } = world
    await world.sleep(random.between(100, 3_000))
    if (random.oneIn(2)) this.#copyDisks()
    if (random.oneIn(3)) this.#run.isolate(random.below(nodes.length))
    await world.sleep(random.between(100, 3_500))
    await this.#endAll(random.oneIn(2))
    internet.unblock()
    this.#copyDisks()
    const first = random.below(nodes.length)
    const down = [...nodes.slice(first), ...nodes.slice(0, first)]
    if (!this.#isSound) this.#restoreSome(random.oneIn(4) ? down : down.slice(0, -1))
    if (this.#hasRestored) this.#promised.clear()
    // A node may miss a whole round.
    for (const absent = !isLast && random.oneIn(3) ? 1 : 0; down.length > absent;) {
      const isLate = down.length === 1 ? !random.oneIn(4) : random.oneIn(8)
      const lateMs = random.oneIn(40) ? 180_000 : random.between(this.#lateMs / 4, this.#lateMs)
      await world.sleep(isLate ? lateMs : random.between(1, 500))
      this.#start(down.shift()!)
    }
    if (down.length > 0) await world.sleep(random.between(1, this.#lateMs))
  }

  async #endAll(isClean: boolean): Promise<void> {
    const { world } = this.#run
    this.#note(isClean ? 'all stop' : 'all lose power')
    const ends = [...this.#running].map(async (node) => {
      if (isClean) await world.sleep(world.random.below(300))
      if (isClean && node.isUp) await node.stop()
      node.crash('power')
    })
    await Promise.all(ends)
    this.#running.clear()
    this.#era++
  }

  /** Disks mostly go back to the same time, as they do after a restore of several machines. */
  #restoreSome(nodes: readonly SimBroker[]): void {
    const { random } = this.#run.world
    const count = this.#copies.get(this.#run.node(0))!.length - 1
    if (count === 0) return
    const usual = random.below(count)
    for (const node of nodes.filter(() => !random.oneIn(4))) {
      const number = random.oneIn(4) ? random.below(count) : usual
      this.#note(`${node.name} goes back to copy ${number}`)
      this.#copies.get(node)![number]!()
      this.#held.get(node)!.clear()
      this.#deletions.forget(node)
      this.#hasRestored = true
    }
  }

  async #produce(topic: string, pauseMs: number): Promise<void> {
    const { world } = this.#run
    const random = world.random.fork()
    const partition = { topic, index: 0 }
    const client = this.#run.clientOf(partition)
    for (let number = 0; !this.#isEnding; number++) {
      const name = `${topic}${number}`
      const isReplaced = topic === 'compacted' && !random.oneIn(8)
      const record = {
        key: Buffer.from(isReplaced ? 'k' : name),
        value: Buffer.from(`<<${name}>>`),
      }
      const batch = buildBatch({ records: [record], timestampMs: 0 })
      const answer = await client.produce(partition, -1, batch).catch(() => undefined)
      if (answer?.errorCode === ErrorCode.NONE && !isReplaced) {
        this.#acknowledged.add(name)
        if (this.#running.size > 0) this.#promised.add(name)
      }
      const untilMs = world.nowMs + random.between(1, pauseMs)
      while (!this.#isEnding && world.nowMs < untilMs) await world.sleep(100)
    }
  }

  /** Deletes the records that it has read, as Kafka Streams does. */
  async #trim(): Promise<void> {
    const { world } = this.#run
    const client = this.#run.clientOf(TRIMMED)
    const step = async () => {
      const era = this.#era
      const { offset } = await client.listOffset(TRIMMED, EARLIEST)
      const answer = await client.fetch({ ...TRIMMED, offset }, 0)
      const bytes = Buffer.concat(answer.records ?? [])
      const last = [...batchesOf(bytes)].at(-1)
      if (last === undefined || era !== this.#era) return
      for (const value of valuesIn(bytes)) this.#deletions.requested.add(value)
      await client.deleteRecords(TRIMMED, lastOffsetOf(last, 0) + 1)
    }
    while (!this.#isEnding) {
      await step().catch(() => undefined)
      await world.sleep(2_000)
    }
  }

  /** Waits until each follower of the compacted logs has been compared with its leader. */
  async #compareAll(): Promise<void> {
    const { world, nodes } = this.#run
    for (const partition of LOADED) {
      const count = () =>
        nodes[0]!.image?.topicsByName.get(partition.topic)?.partitions[0]?.replicas.length ?? 1
      while (requireSameState(nodes, partition) < count() - 1) await world.sleep(100)
    }
  }

  /** Compares the replicas, and does what the error of a node that has stopped asks of its operator. */
  async #watch(): Promise<void> {
    const { world, nodes } = this.#run
    const seen = nodes.map(() => 0)
    while (!this.#isEnding) {
      await world.sleep(1_000)
      for (const partition of PARTITIONS) requireAgreement(nodes, partition)
      for (const partition of LOADED) requireSameState(nodes, partition)
      for (const [id, node] of nodes.entries()) {
        const exit = node.logger.lines
          .slice(seen[id])
          .find((it) => it.includes('the process exits'))
        seen[id] = node.logger.lines.length
        if (exit === undefined) continue
        if (!this.#hasRestored || !IN_A_SNAPSHOT.test(exit)) throw new Error(`nodes-go-on: ${exit}`)
        if (this.#running.has(node)) this.#moveMetadataAway(node)
      }
    }
  }

  #moveMetadataAway(node: SimBroker): void {
    this.#note(`the metadata of ${node.name} is moved away`)
    node.crash('process')
    node.disk.rename('/data/__cluster_metadata-0', `/metadata-${this.#faults.length}`)
    node.start()
  }

  async #heal(): Promise<void> {
    const { world, nodes } = this.#run
    const isWhole = ({ image }: SimBroker) =>
      PARTITIONS.every(({ topic }) => {
        const state = image?.topicsByName.get(topic)?.partitions[0]
        return state !== undefined && state.inSyncReplicas.length === state.replicas.length
      })
    for (let seconds = 1; !nodes.every(isWhole); seconds++) {
      await world.sleep(1_000)
      const isStuck = seconds % 40 === 0 && !nodes.some(({ isUp }) => isUp)
      const voter = nodes.find(({ logger }) => logger.lines.some((it) => NO_MAJORITY.test(it)))
      if (isStuck && voter !== undefined) this.#moveMetadataAway(voter)
    }
    await world.sleep(1_500)
  }

  async #checkLosses(): Promise<void> {
    const { nodes, errors } = this.#run
    const kept = new Set((await Promise.all(PARTITIONS.map((each) => this.#read(each)))).flat())
    this.#deletions.checkBucket()
    const { requested } = this.#deletions
    const lost = [...this.#acknowledged].filter((it) => !kept.has(it) && !requested.has(it))
    const promised = lost.filter((value) => this.#promised.has(value))
    if (promised.length > 0) throw new Error(`acknowledged-records-stay: ${promised} are lost`)
    for (const node of nodes) {
      const copies = [...segmentsOn(node, /-stray\//), ...(this.#tiering?.segmentsAside ?? [])]
      const aside = new Set(copies.flatMap(valuesIn))
      const dropped = lost.filter((value) => this.#held.get(node)!.has(value) && !aside.has(value))
      if (dropped.length > 0) throw new Error(`losses-are-reported: ${node.name} had ${dropped}`)
    }
    if (this.#hasRestored) return
    const [copy] = this.#isSound ? copiesAgainOn(nodes) : []
    if (copy !== undefined) throw new Error(`no-needless-copy: ${copy}`)
    const folders = nodes.flatMap(({ disk }) => disk.files())
    const alarm = [...errors, ...folders].find((it) => /\.truncated_|lost|lacks|history/.test(it))
    const lines = nodes.flatMap(({ logger }) => logger.lines)
    const damage = lines.find((it) => it.includes('damaged transaction index'))
    if (damage !== undefined) throw new Error(`no-false-alarm: ${damage}`)
    if (alarm !== undefined) throw new Error(`no-false-alarm: ${alarm}`)
  }

  async #read(partition: Partition): Promise<string[]> {
    const client = this.#run.clientOf(partition)
    const values: string[] = []
    for (let offset = 0, end = 1; offset < end; await this.#run.world.sleep(10)) {
      if (partition.topic === TRIMMED.topic) {
        offset = Math.max(offset, (await client.listOffset(partition, EARLIEST)).offset)
      }
      const answer = await client.fetch({ ...partition, offset }, 100)
      if (answer.errorCode !== ErrorCode.NONE) continue
      const bytes = Buffer.concat(answer.records ?? [])
      values.push(...valuesIn(bytes))
      for (const batch of batchesOf(bytes)) offset = lastOffsetOf(batch, 0) + 1
      end = answer.highWatermark
    }
    return values
  }
}
