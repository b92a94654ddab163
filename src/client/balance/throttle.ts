import { ErrorCode } from '#protocol'
import { inChunks } from '../../base/in-chunks.ts'
import { accepted } from '../broker-error.ts'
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

export const RATE_KEYS = [
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
] as const
const LEADERS = 'leader.replication.throttled.replicas'
const FOLLOWERS = 'follower.replication.throttled.replicas'

/**
 * No node and no partition has this number. A list of throttled replicas with `MARK:MARK` is ours,
 * and `NODE:MARK` in it says that the rate of that node is ours too. So any Kafka remembers for us
 * what a later run has to take over and remove.
 */
const MARK = 2 ** 31 - 1
const TOPICS_PER_REQUEST = 1_000
const [SET, DELETE] = [0, 1]

/** The lists of a topic by their keys. Null deletes one. */
type Lists = ReadonlyMap<string, string | null>

/** The limit on copying replicas (KIP-73), as far as a rebalance or a drain has set it. */
export class Throttle {
  readonly #client: KafkaClient
  /** The pairs in our list of leaders, by topic. */
  readonly #topics = new Map<string, readonly string[]>()
  /** `TOPIC KEY` of the lists in which an operator has named all replicas. They stay. */
  readonly #wildcards = new Set<string>()
  /** The nodes whose rates are ours. */
  readonly #nodes = new Set<number>()
  /** The rates that an operator has given nodes. They stay too. */
  readonly foreignRates = new Map<number, number>()

  private constructor(client: KafkaClient) {
    this.#client = client
  }

  /** Finds what earlier runs have left on these topics and nodes. */
  static async find(
    client: KafkaClient,
    topics: readonly string[],
    nodeIds: readonly number[],
  ): Promise<Throttle> {
    const throttle = new Throttle(client)
    for (const some of inChunks(topics, TOPICS_PER_REQUEST)) await throttle.#readLists(some)
    for (const id of nodeIds.filter((each) => !throttle.#nodes.has(each))) {
      const [entries = []] = await describeConfigs(client, [nodeResource(id)])
      const own = entries.find(
        ({ name, configSource }) =>
          RATE_KEYS.some((key) => key === name) && configSource === ConfigSource.dynamicBroker,
      )
      if (own !== undefined) throttle.foreignRates.set(id, Number(own.value))
    }
    return throttle
  }

  get isSet(): boolean {
    return this.#topics.size > 0
  }

  /** Whether an earlier run has started to move this partition. */
  covers({ topic, partition }: TopicPartition): boolean {
    return this.#topics.get(topic)?.some((pair) => pair.startsWith(`${partition}:`)) === true
  }

  /** Throttles these moves in place of the earlier ones. `liveIds` are the nodes in service. */
  async apply(
    moves: readonly Change<Assigned>[],
    liveIds: readonly number[],
    bytesPerSecond: number,
  ): Promise<void> {
    const nodeIds = liveIds.filter((id) => !this.foreignRates.has(id))
    for (const id of nodeIds) this.#nodes.add(id)
    const marks = [MARK, ...this.#nodes].map((id) => `${id}:${MARK}`)
    const lists = new Map<string, Lists>()
    for (const [topic, own] of byTopic(moves)) {
      const pairs = (nodesOf: (move: Change<Assigned>) => readonly number[]) =>
        own.flatMap((move) => nodesOf(move).map((id) => `${move.partition}:${id}`))
      const leaders = [...pairs(({ replicas }) => replicas), ...marks]
      lists.set(topic, listsOf(leaders.join(), pairs(addedBy).join() || null))
      this.#topics.set(topic, leaders)
    }
    // In this order, no rate is ever without its mark.
    await this.#writeLists(lists)
    await this.#removeLists([...this.#topics.keys()].filter((topic) => !lists.has(topic)))
    const value = String(bytesPerSecond)
    const changes = RATE_KEYS.map((name): ConfigChange => ({ name, operation: 'set', value }))
    await Promise.all(nodeIds.map((id) => alterConfigs(this.#client, nodeResource(id), changes)))
  }

  /** Resolves to the nodes that keep their rates because they are down. These limit nothing. */
  async remove(): Promise<number[]> {
    const live = await this.#client.withRetries(() => this.#client.nodes())
    const changes = RATE_KEYS.map((name): ConfigChange => ({ name, operation: 'delete' }))
    for (const { id } of live.filter((each) => this.#nodes.has(each.id))) {
      await alterConfigs(this.#client, nodeResource(id), changes)
      this.#nodes.delete(id)
    }
    await this.#removeLists([...this.#topics.keys()])
    return [...this.#nodes]
  }

  async #readLists(topics: readonly string[]): Promise<void> {
    const resources = topics.map((resourceName) => ({
      resourceType: ResourceType.topic,
      resourceName,
      configurationKeys: [LEADERS, FOLLOWERS],
    }))
    const { results } = await this.#client.withRetries(() =>
      this.#client.send('DescribeConfigs', { resources }),
    )
    for (const { resourceName: topic, configs } of results) {
      for (const { name, value } of configs) {
        const pairs = value?.split(',').map((pair) => pair.trim()) ?? []
        if (pairs.includes('*')) this.#wildcards.add(`${topic} ${name}`)
        if (!pairs.includes(`${MARK}:${MARK}`)) continue
        this.#topics.set(topic, pairs)
        const marked = pairs.filter((pair) => pair.endsWith(`:${MARK}`))
        for (const pair of marked) this.#nodes.add(Number.parseInt(pair, 10))
      }
    }
    this.#nodes.delete(MARK)
  }

  async #removeLists(topics: readonly string[]): Promise<void> {
    await this.#writeLists(new Map(topics.map((topic) => [topic, listsOf(null, null)])))
    for (const topic of topics) this.#topics.delete(topic)
  }

  async #writeLists(lists: ReadonlyMap<string, Lists>): Promise<void> {
    const all = [...lists].map(([resourceName, values]) => ({
      resourceType: ResourceType.topic,
      resourceName,
      configs: [...values]
        .filter(([name]) => !this.#wildcards.has(`${resourceName} ${name}`))
        .map(([name, value]) => ({ name, value, configOperation: value === null ? DELETE : SET })),
    }))
    // Each list repeats the marks, and a request has a limit.
    for (const resources of inChunks(all, TOPICS_PER_REQUEST / 10)) {
      await this.#client.withRetries(async () => {
        const request = { resources, validateOnly: false }
        const { responses } = await this.#client.send('IncrementalAlterConfigs', request)
        for (const response of responses) {
          if (response.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) accepted(response)
        }
      })
    }
  }
}

function listsOf(leaders: string | null, followers: string | null): Lists {
  return new Map([
    [LEADERS, leaders],
    [FOLLOWERS, followers],
  ])
}

export function nodeResource(id: number) {
  return { type: ResourceType.broker, name: String(id) }
}
