import { ErrorCode } from '#protocol'
import { buildBatch } from '../../src/records/build.ts'
import type { Settings, SimBroker } from './broker.ts'
import { AGED, AGED_CONFIGS, DeletionWatch } from './deletion-watch.ts'
import { History } from './history.ts'
import { controllerOf, Machines } from './machines.ts'
import type { SimulationResult } from './simulate.ts'
import { narrowLinks, wrongClocks } from './surroundings.ts'

const BULK = 'bulk'
const PARTITIONS = 12
/** A batch has 950 KB, and the settings of a topic have 60 KB. */
const RECORDS = Array.from({ length: 95 }, () => ({ key: null, value: Buffer.alloc(10_000, 'x') }))
const LIST = Array.from({ length: 3_750 }, (_, partition) => `${20_000 + partition}:1`).join()
const LARGE_CONFIGS = {
  'leader.replication.throttled.replicas': LIST,
  'follower.replication.throttled.replicas': LIST,
}
const SNAPSHOTS: Settings = {
  'metadata.log.max.record.bytes.between.snapshots': '1000000',
  'metadata.log.segment.bytes': '1048576',
  'metadata.max.retention.bytes': '1',
}

/**
 * Gives nodes with slow links and wrong clocks megabytes of records and metadata to copy: first while
 * all run, and then while one is away. No byte is dropped, so no leader may give up a partition, and
 * every node must catch up.
 */
export function simulateLinks({ seed }: { readonly seed: number }): Promise<SimulationResult> {
  const run = new Machines(seed)
  return run.world.failingOnRejections(() => new LinkSimulation(run).result())
}

class LinkSimulation {
  readonly #run: Machines
  readonly #settings: Settings
  readonly #faults: string[] = []
  #megabits = 0
  #writtenBytes = 0
  #acknowledged = 0
  #topics = 0
  /** The node that is stopped on purpose, and may lose its partitions. */
  #away: SimBroker | undefined
  #isEnding = false

  constructor(run: Machines) {
    this.#run = run
    const { random } = run.world
    const [nodes, voters] = random.pick([
      [3, 3],
      [3, 3],
      [4, 3],
      [3, 1],
    ] as const)
    const ids = [...Array(nodes).keys()]
    this.#settings = {
      'controller.quorum.voters': ids
        .slice(0, voters)
        .map((id) => `${id}@${controllerOf(id)}`)
        .join(),
      'default.replication.factor': '3',
      'min.insync.replicas': '2',
      'auto.leader.rebalance.enable': 'false',
      'log.retention.check.interval.ms': '1000',
      'controller.quorum.fetch.max.bytes': random.pick(['1048576', '8388608']),
      ...(random.oneIn(3) ? SNAPSHOTS : {}),
    }
    for (const id of ids) {
      run.add({ ...this.#settings, 'process.roles': id < voters ? 'broker,controller' : 'broker' })
    }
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
      operations: this.#acknowledged,
      settings: this.#settings,
      faults: this.#faults,
      tiering: undefined,
      replays: nodes.map(({ replays }) => replays),
      history: new History(),
      log: nodes.flatMap(({ logger }, id) => logger.lines.map((line) => `${id} ${line}`)),
    }
  }

  readonly #note = (text: string) => {
    this.#faults.push(`${this.#run.world.nowMs.toFixed(1)} ms: ${text}`)
  }

  async #live(): Promise<void> {
    const run = this.#run
    const { world, nodes, internet } = run
    const { random } = world
    this.#megabits = narrowLinks(world, internet, nodes, random.fork())
    this.#note(`the slowest link has ${this.#megabits} Mbit/s`)
    for (const node of nodes) node.onUp = () => this.#watchLeaders(node)
    await run.start(...nodes.keys())
    await run.createTopic(AGED.topic, AGED_CONFIGS)
    await run.finish(run.client.createTopic(BULK, PARTITIONS, []))
    await this.#catchUp()
    const isOver = () => this.#isEnding
    const beside = Promise.all([
      new DeletionWatch(run).run(isOver),
      wrongClocks(world, nodes, random.fork(), { isOver, note: this.#note }),
    ])
    await this.#burst()
    await this.#catchUp()
    // The only voter must stay.
    this.#away = nodes[random.between(1, nodes.length - 1)]!
    this.#note(`${this.#away.name} stops`)
    await run.finish(this.#away.stop())
    await this.#burst()
    this.#note(`${this.#away.name} starts`)
    this.#away.start()
    await this.#catchUp()
    this.#isEnding = true
    await run.finish(beside)
    const kept = this.#endOffsets().reduce((sum, offset) => sum + offset, 0)
    if (kept < this.#acknowledged)
      throw new Error(`${kept} of ${this.#acknowledged} records are left`)
  }

  /** The check `leaders-stay`, at each change of the metadata. */
  #watchLeaders(node: SimBroker): void {
    const { metadata } = node.context!
    let before = metadata.current
    metadata.subscribe((after) => {
      for (const { name, partitions } of before.topicsByName.values()) {
        for (const [index, { leaderId }] of partitions.entries()) {
          const next = after.topicsByName.get(name)!.partitions[index]!.leaderId
          const leader = this.#run.nodes[leaderId]
          if (next === leaderId || leader === undefined || leader === this.#away) continue
          this.#run.world.fail(new Error(`leaders-stay: ${leader.name} has lost ${name}-${index}`))
        }
      }
      before = after
    })
  }

  async #burst(): Promise<void> {
    const run = this.#run
    const { random } = run.world
    const [batches, topics] = [random.pick([0, 4, 12, 24]), random.pick([0, 20, 110])]
    this.#note(`${batches} large batches, and ${topics} topics with large settings`)
    // Records of one leader fill its responses.
    const leader = random.pick(run.nodes.filter(({ isUp }) => isUp))
    const led = [...Array(PARTITIONS).keys()].filter(
      (index) => leader.replicaOf({ topic: BULK, index })?.isLeader,
    )
    const writes = Array.from({ length: led.length && batches }, (_, at) =>
      this.#produce(led[at % led.length]!),
    )
    const creations = Array.from({ length: topics }, () => this.#create(`large${this.#topics++}`))
    this.#writtenBytes += batches * 950_000 + topics * 60_000
    await run.world.finish(Promise.all([...writes, ...creations]), this.#limitMs, 'a burst')
  }

  async #produce(index: number): Promise<void> {
    const partition = { topic: BULK, index }
    const batch = buildBatch({ records: RECORDS, timestampMs: 0 })
    const client = this.#run.clientOf(partition)
    const answer = await client.produce(partition, 1, batch).catch(() => undefined)
    if (answer?.errorCode === ErrorCode.NONE) this.#acknowledged += RECORDS.length
  }

  async #create(name: string): Promise<void> {
    const configs = Object.entries(LARGE_CONFIGS).map(([name, value]) => ({ name, value }))
    const client = this.#run.clientOf(AGED)
    await client.createTopic(name, 1, configs).catch(() => undefined)
    client.close()
  }

  /** Each byte may have to take the slowest link once for each other node. */
  get #limitMs(): number {
    const { length } = this.#run.nodes
    return 20_000 + (1.5 * (length - 1) * this.#writtenBytes) / (this.#megabits * 125)
  }

  #endOffsets(): number[] {
    return Array.from({ length: PARTITIONS }, (_, index) => {
      const replicas = this.#run.nodes.flatMap(
        (node) => node.replicaOf({ topic: BULK, index }) ?? [],
      )
      const ends = new Set(replicas.map(({ log }) => log.logEndOffset))
      return replicas.length === 3 && ends.size === 1 ? [...ends][0]! : -1
    })
  }

  /** The check `all-catch-up`. */
  async #catchUp(): Promise<void> {
    const { world, nodes } = this.#run
    const isInSync = ({ image }: SimBroker) =>
      image !== undefined &&
      image.offset === nodes[0]!.image?.offset &&
      [...image.topicsByName.values()].every(({ partitions }) =>
        partitions.every(
          (it) => it.leaderId >= 0 && it.inSyncReplicas.length === it.replicas.length,
        ),
      )
    const wait = async () => {
      while (!nodes.every(isInSync) || this.#endOffsets().includes(-1)) await world.sleep(100)
    }
    await world.finish(wait(), this.#limitMs, 'all-catch-up')
  }
}
