import type { Broker } from '../../broker/broker.ts'
import type { ClusterImage } from '../../broker/metadata/image.ts'
import { ClusterView } from '../cluster-view.ts'
import type { EmbeddedCluster, EmbeddedNode, WaitOptions } from '../contract.ts'
import type { GatewayAccess } from '../gateway-call.ts'
import { fill } from '../init-option.ts'
import type { Instruments } from '../instruments.ts'
import { type Declared, RunningKafka } from '../running-kafka.ts'
import { addressesOf, envOf } from '../service-options.ts'
import { CLUSTER, checkingCalls } from '../signatures.ts'
import { moveTowards, servingLeader, successorOf } from './leaders.ts'
import type { RunningNode } from './running-node.ts'

export class RunningCluster extends RunningKafka implements EmbeddedCluster {
  readonly clusterId: string
  readonly brokers: string[]
  readonly bootstrapServers: string
  readonly nodes: readonly RunningNode[]
  /** The newest metadata for which `topicCreated` and `topicDeleted` have been emitted. */
  #announced: ClusterImage | undefined
  #envOf = (): Record<string, string> => ({})

  constructor(
    clusterId: string,
    nodes: readonly RunningNode[],
    instruments: Instruments,
    access: GatewayAccess,
    declared: Declared,
  ) {
    super(
      new ClusterView('cluster', nodes, instruments.machineClock),
      instruments,
      declared,
      access,
    )
    this.clusterId = clusterId
    this.nodes = nodes
    this.brokers = nodes.map(({ bootstrapServers }) => bootstrapServers)
    this.bootstrapServers = this.brokers.join(',')
    for (const node of nodes) node.onStarted((broker) => this.#listenTo(broker))
    checkingCalls(this, CLUSTER)
  }

  /**
   * Starts the nodes, then the topics, and last the services, which would otherwise create the
   * topics that they declare with default settings.
   */
  async start({ topics = [], init }: Declared): Promise<void> {
    const services = await allEnded(this.nodes.map((node) => node.startWithoutServices()))
    await this.createTopics(topics)
    await fill(this.view, this.clock, init)
    await allEnded(services.map((start) => start()))
    const { config } = this.view.newest
    const urls = this.nodes[0]?.services?.urls ?? {}
    Object.assign(this, addressesOf(urls, config))
    this.#envOf = () => envOf(this.bootstrapServers, urls, config)
  }

  get env(): Record<string, string> {
    return this.#envOf()
  }

  async leaderOf(topic: string, partition = 0, options: WaitOptions = {}): Promise<EmbeddedNode> {
    const { view } = this
    const leader = () => servingLeader(view, { topic, partition: Number(partition) })
    return this.#node(await view.until(options.timeoutMs, leader))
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

  protected override gatewayUrl(): string | undefined {
    const node = this.nodes.find(({ state }) => state === 'running')
    return node?.services?.urls.http
  }

  protected override hosts() {
    return this.nodes
  }

  protected override async stopNodes(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()))
  }

  #node(id: number): RunningNode {
    const node = this.nodes.find((each) => each.id === id)
    if (node !== undefined) return node
    throw new RangeError(`there is no node ${id}; the ids are 0 to ${this.nodes.length - 1}`)
  }

  #listenTo({ context: { metadata }, failed }: Broker): void {
    this.#announce(metadata.current)
    metadata.subscribe((image, { created, deleted }) => {
      if (created.length + deleted.length > 0) this.#announce(image)
    })
    failed.then((error) => this.events.emit('failed', { error }))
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

/** Like `Promise.all`, but rejects only after all promises have settled. */
async function allEnded<Value>(promises: readonly Promise<Value>[]): Promise<Value[]> {
  await Promise.allSettled(promises)
  return Promise.all(promises)
}
