import { ErrorCode } from '#protocol'
import { inChunks } from '../../base/in-chunks.ts'
import { throwIfError } from '../broker-error.ts'
import {
  alterConfigs,
  type ConfigChange,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../configs.ts'
import type { KafkaClient } from '../kafka-client.ts'
import type { Assigned } from '../reassignments.ts'
import { byTopic, type TopicPartition } from '../topic-partition.ts'
import { addedBy, type Change } from './planner.ts'

const LEADERS = 'leader.replication.throttled.replicas'
const FOLLOWERS = 'follower.replication.throttled.replicas'

/**
 * A number that no node and no partition has. It marks what this class has set in a topic's list of
 * throttled replicas: entries before `END` are from this class, and the rest from an operator. An
 * entry `NODE:NUMBER` with a number from `RATES` says that this class has also set that rate of the
 * node. So any Kafka cluster stores what a later run has to take over and remove.
 */
const MARK = 2 ** 31 - 1
const END = `${MARK}:${MARK}`
const RATES: ReadonlyMap<string, number> = new Map([
  ['leader.replication.throttled.rate', MARK],
  ['follower.replication.throttled.rate', MARK - 1],
])
/** Topics are altered in chunks, since each repeats the marker entries and requests are limited. */
const TOPICS_PER_WRITE = 100
const TOPICS_PER_READ = 1_000
const [SET, DELETE] = [0, 1]

/** A topic's lists of throttled replicas, by config key. Each entry is `PARTITION:NODE`. */
type Lists = ReadonlyMap<string, readonly string[]>

export interface Rate {
  readonly node: number
  readonly key: string
}

/** The replication throttle (KIP-73) that a rebalance or a drain has set. */
export class Throttle {
  readonly #client: KafkaClient
  /** The topics whose lists of throttled replicas have entries from this class. */
  readonly #topics = new Set<string>()
  /** The partitions that an earlier run had throttled, each as `TOPIC PARTITION`. */
  readonly #found = new Set<string>()
  /** The rates that this class has set, by the list entry that marks each (see `MARK`). */
  readonly #rates = new Map<string, Rate>()

  private constructor(client: KafkaClient) {
    this.#client = client
  }

  /** Finds the throttle that earlier runs have left on these topics. */
  static async find(client: KafkaClient, topics: readonly string[]): Promise<Throttle> {
    const throttle = new Throttle(client)
    for (const some of inChunks(topics, TOPICS_PER_READ)) {
      for (const [topic, lists] of await throttle.#read(some)) {
        const marked = [...lists.values()].filter((pairs) => pairs.includes(END))
        for (const pair of marked.flat()) throttle.#takeOver(topic, pair)
      }
    }
    return throttle
  }

  get isSet(): boolean {
    return this.#topics.size > 0
  }

  /** Whether an earlier run has started to move this partition. */
  covers({ topic, partition }: TopicPartition): boolean {
    return this.#found.has(`${topic} ${partition}`)
  }

  /** Resolves to the rates that an operator has set on these nodes, which are never changed. */
  async foreignRates(nodeIds: readonly number[]): Promise<(Rate & { bytesPerSecond: number })[]> {
    const entries = await describeConfigs(this.#client, nodeIds.map(nodeResource))
    return nodeIds.flatMap((node, at) =>
      entries[at]!.filter(({ configSource }) => configSource === ConfigSource.dynamicBroker)
        .map(({ name: key, value }) => ({ node, key, bytesPerSecond: Number(value) }))
        .filter((rate) => RATES.has(rate.key) && !this.#rates.has(markOf(rate))),
    )
  }

  /** Throttles these moves in place of the earlier ones. `liveIds` are the nodes in service. */
  async apply(
    moves: readonly Change<Assigned>[],
    liveIds: readonly number[],
    bytesPerSecond: number,
  ): Promise<void> {
    const foreign = new Set((await this.foreignRates(liveIds)).map(markOf))
    for (const rate of liveIds.flatMap(ratesOf)) {
      if (!foreign.has(markOf(rate))) this.#rates.set(markOf(rate), rate)
    }
    const wanted = new Map(byTopic(moves).map(([topic, own]) => [topic, listsFor(own)]))
    for (const topic of wanted.keys()) this.#topics.add(topic)
    // The lists are written first, so that no rate is ever set without the entry that marks it.
    await this.#write([...wanted.keys()], wanted)
    await this.#removeLists([...this.#topics].filter((topic) => !wanted.has(topic)))
    const value = String(bytesPerSecond)
    for (const id of liveIds) await this.#alterRates(id, { operation: 'set', value })
  }

  /** Removes the throttle. Resolves to the rates that remain because their nodes are down. */
  async remove(): Promise<Rate[]> {
    for (const { id } of await this.#client.withRetries(() => this.#client.nodes())) {
      await this.#alterRates(id, { operation: 'delete' })
      for (const rate of ratesOf(id)) this.#rates.delete(markOf(rate))
    }
    await this.#removeLists([...this.#topics])
    return [...this.#rates.values()]
  }

  #takeOver(topic: string, pair: string): void {
    this.#topics.add(topic)
    if (pair === END) return
    const first = Number.parseInt(pair, 10)
    const rate = ratesOf(first).find((each) => markOf(each) === pair)
    if (rate === undefined) this.#found.add(`${topic} ${first}`)
    else this.#rates.set(pair, rate)
  }

  async #alterRates(
    id: number,
    change: { operation: 'set'; value: string } | { operation: 'delete' },
  ): Promise<void> {
    const changes = ratesOf(id)
      .filter((rate) => this.#rates.has(markOf(rate)))
      .map(({ key }): ConfigChange => ({ name: key, ...change }))
    if (changes.length > 0) await alterConfigs(this.#client, nodeResource(id), changes)
  }

  /** Reads the topics' lists of throttled replicas. Omits deleted and forbidden topics. */
  async #read(topics: readonly string[]): Promise<Map<string, Lists>> {
    const resources = topics.map((resourceName) => ({
      resourceType: ResourceType.topic,
      resourceName,
      configurationKeys: [LEADERS, FOLLOWERS],
    }))
    const { results } = await this.#client.withRetries(() =>
      this.#client.send('DescribeConfigs', { resources }),
    )
    return new Map(
      results
        .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
        .map(({ resourceName, configs }) => [
          resourceName,
          new Map(configs.map(({ name, value }) => [name, value?.match(/[^,\s]+/g) ?? []])),
        ]),
    )
  }

  async #removeLists(topics: readonly string[]): Promise<void> {
    await this.#write(topics, new Map())
    for (const topic of topics) this.#topics.delete(topic)
  }

  /** Replaces this class's entries in the lists, after reading them anew: a run may take hours. */
  async #write(topics: readonly string[], wanted: ReadonlyMap<string, Lists>): Promise<void> {
    for (const some of inChunks(topics, TOPICS_PER_WRITE)) {
      const current = await this.#read(some)
      const resources = some.map((topic) => ({
        resourceType: ResourceType.topic,
        resourceName: topic,
        configs: changesOf(current.get(topic), wanted.get(topic), [...this.#rates.keys()]),
      }))
      await this.#client.withRetries(async () => {
        const request = { resources, validateOnly: false }
        const { responses } = await this.#client.send('IncrementalAlterConfigs', request)
        for (const response of responses) {
          if (response.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throwIfError(response)
        }
      })
    }
  }
}

function ratesOf(node: number): Rate[] {
  return [...RATES.keys()].map((key) => ({ node, key }))
}

function markOf({ node, key }: Rate): string {
  return `${node}:${RATES.get(key)}`
}

function listsFor(moves: readonly Change<Assigned>[]): Lists {
  const pairs = (nodesOf: (move: Change<Assigned>) => readonly number[]) =>
    moves.flatMap((move) => nodesOf(move).map((id) => `${move.partition}:${id}`))
  return new Map([
    [LEADERS, pairs(({ replicas }) => replicas)],
    [FOLLOWERS, pairs(addedBy)],
  ])
}

/**
 * Returns the config changes that put `ours` into a topic's lists. A list that an operator has set
 * to `*` is skipped: it covers all replicas, and cannot be combined with other entries.
 */
function changesOf(current: Lists | undefined, ours: Lists | undefined, marks: readonly string[]) {
  const keys = [LEADERS, FOLLOWERS].filter((key) => !current?.get(key)?.includes('*'))
  return keys.map((name, at) => {
    const pairs = current?.get(name) ?? []
    const theirs = new Set(pairs.slice(pairs.indexOf(END) + 1))
    const added = ours === undefined ? [] : [...ours.get(name)!, ...(at === 0 ? marks : []), END]
    const value = [...added.filter((pair) => !theirs.has(pair)), ...theirs].join() || null
    return { name, value, configOperation: value === null ? DELETE : SET }
  })
}

export function nodeResource(id: number) {
  return { type: ResourceType.broker, name: String(id) }
}
