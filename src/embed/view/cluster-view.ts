import { ErrorCode, KafkaError } from '#protocol'
import { didYouMean } from '../../base/nearest.ts'
import type { BrokerContext } from '../../broker/api/request-context.ts'
import type { Broker } from '../../broker/broker.ts'
import type { ClusterImage, PartitionImage, TopicImage } from '../../broker/metadata/image.ts'
import type { Partition } from '../../broker/replica/partition.ts'
import type { Clock } from '../../env/env.ts'
import { NotYet, type Probe, poll, until } from '../../env/until.ts'
import type { EmbeddedNode } from '../contract/contract.ts'
import { refusal } from '../contract/refusal.ts'

const NO_LEADER = -1
const ANY_EPOCH = -1
const MAX_TOPIC_NAME_LENGTH = 249
/** The longest wait for a cluster to settle. It exceeds a failover with the default settings. */
const SETTLING_MS = 5_000
/**
 * Replication counts as complete after this many checks in a row, since a single check cannot see
 * requests in flight between nodes.
 */
const QUIET_LOOKS = 4

export interface ViewedNode extends Pick<EmbeddedNode, 'id' | 'state'> {
  /** Undefined while the node is stopped. */
  readonly broker: Broker | undefined
  /** False for a node of a Compose file that is only a broker. */
  readonly isVoter?: boolean
}

/** A replica, and the offset below which it has the records of its partition. */
export interface Source {
  readonly replica: Partition
  readonly endOffset: number
}

/**
 * Finds metadata, leaders and the controller among the nodes in this process, whichever of them
 * run. A single broker is a cluster of one node.
 */
export class ClusterView {
  readonly clock: Clock
  readonly nodes: readonly ViewedNode[]
  readonly #what: string
  #isClosed = false

  constructor(what: 'broker' | 'cluster', nodes: readonly ViewedNode[], clock: Clock) {
    this.#what = what
    this.nodes = nodes
    this.clock = clock
  }

  close(): void {
    this.#isClosed = true
  }

  requireOpen(): void {
    if (this.#isClosed) throw new Error(`the ${this.#what} is closed`)
  }

  /** Waits for a condition. Fails at once when the nodes are closed. */
  until<Value>(timeoutMs: number | undefined, probe: Probe<Value>): Promise<Value> {
    return until(this.clock, timeoutMs, () => {
      this.requireOpen()
      return probe()
    })
  }

  /** Waits for a state that a healthy cluster reaches by itself. A timeout is not an error. */
  async settle(isSettled: () => boolean): Promise<void> {
    await poll(this.clock, SETTLING_MS, () => this.#isClosed || isSettled() || new NotYet(''))
  }

  /** The nodes that clients reach. */
  get running(): readonly BrokerContext[] {
    return contextsOf(this.nodes.filter(({ state }) => state === 'running'))
  }

  get hasQuorum(): boolean {
    const voters = this.nodes.filter(({ isVoter = true }) => isVoter)
    return voters.filter(({ state }) => state === 'running').length > voters.length / 2
  }

  get isStopped(): boolean {
    return contextsOf(this.nodes).length === 0
  }

  /** The node with the newest metadata. Throws if all are stopped. */
  get newest(): BrokerContext {
    const offsetOf = ({ metadata }: BrokerContext) => metadata.current.offset
    const [newest] = contextsOf(this.nodes).sort((one, other) => offsetOf(other) - offsetOf(one))
    if (newest === undefined) throw new Error('all nodes are stopped')
    return newest
  }

  get image(): ClusterImage {
    return this.newest.metadata.current
  }

  /** Returns the topic's metadata. Throws `KafkaError` if the topic does not exist. */
  topic(name: string): TopicImage {
    const topic = this.image.topicsByName.get(name)
    if (topic !== undefined) return topic
    const reason = `there is no topic ${name}${this.nearestTopic(name)}`
    throw refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
  }

  /** Returns a "did you mean" hint for a topic that does not exist, or an empty text. */
  nearestTopic(name: string): string {
    return didYouMean(name.slice(0, MAX_TOPIC_NAME_LENGTH), this.image.topicsByName.keys())
  }

  /** Returns the partition's metadata. Throws `KafkaError` if the partition does not exist. */
  partition({ name, partitions }: TopicImage, index: number): PartitionImage {
    const partition = partitions[index]
    if (partition !== undefined) return partition
    const reason = `there is no partition ${index} of topic ${name}`
    throw refusal(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
  }

  #activeController(): BrokerContext | NotYet {
    // A single broker is not waited for, since its controller refuses what it cannot do.
    if (this.#what === 'broker') return this.newest
    const active = this.running.find(({ controller }) => controller.isActive)
    if (active !== undefined && this.hasQuorum) return active
    const count = `${this.running.length} of ${this.nodes.length} nodes run`
    return new NotYet(`the cluster has no active controller; ${count}`)
  }

  /**
   * Runs a change on the active controller, once that has fenced the nodes that are gone. Resolves
   * when all running nodes have applied it. `run` is repeated if the controller changes meanwhile.
   */
  async change<Result>(run: (active: BrokerContext) => Promise<Result>): Promise<Result> {
    const isKnown = ({ id, state }: ViewedNode) =>
      state === 'running' || this.image.brokers.get(id)?.fenced !== false
    await this.settle(() => !this.hasQuorum || this.nodes.every(isKnown))
    const result = await this.until<Result>(undefined, async () => {
      const active = this.#activeController()
      if (active instanceof NotYet) return active
      try {
        return await run(active)
      } catch (error) {
        const hasResigned = error instanceof KafkaError && error.code === ErrorCode.NOT_CONTROLLER
        if (!hasResigned || this.#what === 'broker') throw error
        return new NotYet(error.message)
      }
    })
    const { offset } = this.image
    await this.settle(() => this.running.every(({ metadata }) => metadata.current.offset >= offset))
    return result
  }

  /** Returns the leader of a partition if it serves clients, and all running nodes name it. */
  leader(topic: TopicImage, index: number): Partition | NotYet {
    const { leaderId, leaderEpoch } = this.partition(topic, index)
    const { running } = this
    const node = running.find(({ brokerId }) => brokerId === leaderId)
    const replica = node?.replicas.find(topic.topicId, true, index)
    const isKnown = running.every(({ metadata }) => {
      const known = metadata.current.topicsById.get(topic.topicId)?.partitions[index]
      return known?.leaderEpoch === leaderEpoch
    })
    if (isKnown && replica?.refusal(ANY_EPOCH) === ErrorCode.NONE) return replica
    if (replica?.log.failed !== undefined) {
      throw refusal(ErrorCode.KAFKA_STORAGE_ERROR, `the log of ${topic.name}-${index} has failed`)
    }
    return new NotYet(`${topic.name}-${index} has no leader that serves clients`)
  }

  /**
   * Returns where to read a partition: at its leader, or if none can be elected, at the replica
   * that has the most. Undefined if all nodes with a replica are stopped.
   */
  source(topic: TopicImage, index: number): Source | NotYet | undefined {
    const partition = this.partition(topic, index)
    const replicas = contextsOf(this.nodes).flatMap(
      (node) => node.replicas.find(topic.topicId, true, index) ?? [],
    )
    const leader = replicas.find(
      ({ isLeader, isComparing, leaderEpoch }) =>
        isLeader && !isComparing && leaderEpoch >= partition.leaderEpoch,
    )
    if (leader !== undefined) {
      // The high watermark of a new leader may be below what the old one has acknowledged.
      const inherited = leader.hasFollowers ? leader.leaderEpochStartOffset : 0
      return { replica: leader, endOffset: Math.max(leader.highWatermark, inherited) }
    }
    if (this.mayGetLeader(partition)) return new NotYet(`${topic.name}-${index} has no leader`)
    const [longest] = replicas.sort(
      ({ log: one }, { log: other }) =>
        other.latestEpoch - one.latestEpoch || other.logEndOffset - one.logEndOffset,
    )
    return longest && { replica: longest, endOffset: longest.log.writtenOffset }
  }

  /** Reports whether a node in this process leads the partition, or is about to. */
  mayGetLeader({ leaderId, inSyncReplicas, elr }: PartitionImage): boolean {
    const isRunning = (id: number) => this.running.some(({ brokerId }) => brokerId === id)
    if (isRunning(leaderId)) return true
    const isElsewhere = leaderId !== NO_LEADER && !this.nodes.some(({ id }) => id === leaderId)
    return !isElsewhere && this.hasQuorum && [...inSyncReplicas, ...elr].some(isRunning)
  }

  /**
   * Resolves when the followers have caught up, also with the writes that replication itself sets
   * off: the end of a transaction takes three such rounds.
   */
  async replicated(): Promise<void> {
    if (this.nodes.length === 1) return
    let quietLooks = 0
    await this.settle(() => {
      quietLooks = this.#isReplicated ? quietLooks + 1 : 0
      return quietLooks >= QUIET_LOOKS
    })
  }

  get #isReplicated(): boolean {
    return this.running.every(({ replicas }) =>
      [...replicas.partitions()].every(
        ({ hasFollowers, hasEnoughInSync, highWatermark, log }) =>
          !hasFollowers || !hasEnoughInSync || highWatermark >= log.logEndOffset,
      ),
    )
  }
}

function contextsOf(nodes: readonly ViewedNode[]): BrokerContext[] {
  return nodes.flatMap(({ broker }) => broker?.context ?? [])
}
