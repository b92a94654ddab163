import type { Broker } from '../../broker/broker.ts'
import type { ClusterImage } from '../../broker/metadata/image.ts'
import type { EmbeddedCluster, EmbeddedNode, WaitOptions } from '../contract/contract.ts'
import { CLUSTER, checkingCalls } from '../options/signatures.ts'
import { coordinatingNode } from './group-offsets.ts'
import { moveTowards, servingLeader, successorOf } from './leaders.ts'
import { type KafkaParts, RunningKafka } from './running-kafka.ts'
import type { RunningNode } from './running-node.ts'

export class RunningCluster extends RunningKafka implements EmbeddedCluster {
  readonly clusterId: string
  readonly brokers: string[]
  readonly bootstrapServers: string
  readonly nodes: readonly RunningNode[]
  /** The newest metadata for which `topicCreated` and `topicDeleted` have been emitted. */
  #announced: ClusterImage | undefined

  constructor(parts: KafkaParts) {
    super(parts)
    const { nodes, plan } = parts.here
    this.clusterId = this.view.image.clusterId
    this.nodes = nodes
    this.brokers = [...(plan.whole?.brokers ?? [])]
    this.bootstrapServers = this.brokers.join(',')
    for (const node of nodes) node.onBroker((broker) => this.#listenTo(broker))
    checkingCalls(this, CLUSTER)
  }

  async leaderOf(topic: string, partition = 0, options: WaitOptions = {}): Promise<EmbeddedNode> {
    const { view } = this
    const leader = () => servingLeader(view, { topic, partition: Number(partition) })
    return this.#node(await view.until(options.timeoutMs, leader))
  }

  async coordinatorOf(groupId: string, options?: WaitOptions): Promise<EmbeddedNode> {
    return this.#node((await coordinatingNode(this.view, groupId, options)).brokerId)
  }

  async moveLeader(
    topic: string,
    partition = 0,
    to?: EmbeddedNode | number,
    options: WaitOptions = {},
  ): Promise<EmbeddedNode> {
    const { view } = this
    const place = { topic, partition: Number(partition) }
    if (to === undefined) await this.leaderOf(topic, partition, options)
    const node = this.#node(typeof to === 'object' ? to.id : (to ?? successorOf(view, place)))
    if (node.state !== 'running') throw new Error(`node ${node.id} is ${node.state}`)
    await view.until(options.timeoutMs, () => moveTowards(view, place, node.id))
    return node
  }

  #node(id: number): RunningNode {
    const node = this.nodes.find((each) => each.id === id)
    if (node !== undefined) return node
    throw new RangeError(`there is no node ${id}; the ids are 0 to ${this.nodes.length - 1}`)
  }

  #listenTo({ context: { metadata } }: Broker): void {
    this.#announce(metadata.current)
    metadata.subscribe((image, { created, deleted }) => {
      if (created.length + deleted.length > 0) this.#announce(image)
    })
  }

  /** Emits events for created and deleted topics, once, although each node reports each change. */
  #announce(image: ClusterImage): void {
    const before = this.#announced ?? image
    if (image.offset < before.offset) return
    this.#announced = image
    for (const { topicId, name, partitions } of image.topicsById.values()) {
      if (before.topicsById.has(topicId)) continue
      this.events.emit('topicCreated', { topic: name, partitions: partitions.length })
    }
    for (const { topicId, name } of before.topicsById.values()) {
      if (!image.topicsById.has(topicId)) this.events.emit('topicDeleted', { topic: name })
    }
  }
}
