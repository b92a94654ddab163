import { hostPort } from '../../base/host-port.ts'
import { OFFSETS_TOPIC } from '../../config/internal-topics.ts'
import { packImage, unpackImage } from '../../env/memory/disk-image.ts'
import { MemoryDisk } from '../../env/memory/memory-disk.ts'
import { MEMORY_DIRECTORY } from '../../launch/plan-cluster.ts'
import type { EmbeddedBroker } from '../contract/contract.ts'
import { BROKER, checkingCalls } from '../options/signatures.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { removeMembers } from '../view/groups.ts'
import { type KafkaParts, RunningKafka } from './running-kafka.ts'
import type { RunningNode } from './running-node.ts'

export class RunningBroker extends RunningKafka implements EmbeddedBroker {
  readonly bootstrapServers: string
  readonly brokers: string[]
  readonly host: string
  readonly port: number
  readonly #node: RunningNode
  readonly #parts: KafkaParts
  #clusterId: string
  #restored: Promise<unknown> = Promise.resolve()

  constructor(parts: KafkaParts) {
    super(parts)
    this.#parts = parts
    this.#clusterId = this.view.image.clusterId
    this.#node = parts.here.nodes[0]!
    this.host = parts.host
    this.port = this.#node.broker?.listeners[0]?.port ?? 0
    this.bootstrapServers = hostPort(this.host, this.port)
    this.brokers = [this.bootstrapServers]
    this.#node.onBroker(({ context }) =>
      context.metadata.subscribe((_image, delta) => {
        for (const { name, partitions } of delta.created) {
          this.events.emit('topicCreated', { topic: name, partitions: partitions.length })
        }
        for (const { name } of delta.deleted) this.events.emit('topicDeleted', { topic: name })
      }),
    )
    checkingCalls(this, BROKER)
  }

  get clusterId(): string {
    return this.#clusterId
  }

  /**
   * Copies the files of the disk. Every acknowledged byte has been written, so a copy at any moment
   * is what a broker killed at that moment would find.
   */
  snapshot(): Buffer {
    const { disk, plan } = this.#node
    const [directory = '', ...more] = plan.dataDirs
    if (more.length > 0) throw new Error('a snapshot requires a single data directory')
    if (!(disk instanceof MemoryDisk)) throw onlyMemory()
    const files = [...disk.image(directory)]
    return packImage(new Map(files.map(([path, content]) => [MEMORY_DIRECTORY + path, content])))
  }

  restore(snapshot: Buffer): Promise<void> {
    // Restores run one after another, and fail once the broker is closed.
    const restored = this.#restored.then(() => this.#restore(snapshot))
    this.#restored = Promise.allSettled([restored])
    return restored
  }

  async #restore(snapshot: Buffer): Promise<void> {
    const node = this.#node
    this.view.requireOpen()
    await this.servicesDeclared()
    if (!(node.disk instanceof MemoryDisk)) throw onlyMemory()
    // The broker of a command has other paths, and a process of services that is tied to it.
    if (node.plan.dataDirs[0] !== MEMORY_DIRECTORY) {
      throw new Error('this broker cannot be restored; start another one from the snapshot')
    }
    const disk = new MemoryDisk(unpackImage(snapshot))
    const { here, instruments } = this.#parts
    // No member may commit its old position before it is removed.
    await here.hold.during(async () => {
      instruments.consumers.expectReconnects()
      await node.replaceDisk(disk)
      this.#clusterId = this.view.image.clusterId
      await removeMembers(this.view)
      instruments.reset()
    })
    await this.restoreServices({ withWebhooks: false })
    await this.consumers.ofGroups()
  }

  protected override emptied(): Promise<void> {
    return prepareGroups(this.view)
  }

  protected override async stopNodes(): Promise<void> {
    await this.#restored
    await super.stopNodes()
  }
}

/** Creates the topic of committed offsets, so that the first consumer need not wait for it. */
export async function prepareGroups(view: ClusterView): Promise<void> {
  await view.newest.controller.topics.ensureInternalTopic(OFFSETS_TOPIC)
}

export function onlyMemory(): Error {
  return new Error(
    'snapshots require memory storage; a directory can be copied after its broker is closed',
  )
}
