import type { ControlRequest, ControlResponseBody } from '#protocol'
import type { OwnTopic } from '../coordinator/internal-topics.ts'
import type { MetadataView } from '../metadata/image.ts'
import {
  alteredToWire,
  alterPartitionFromWire,
  heartbeatFromWire,
  heartbeatResponseToWire,
  ownerFromWire,
  registrationFromWire,
  sizeFromWire,
  topicsFromWire,
} from './control-messages.ts'
import type { Controller } from './controller.ts'
import type { BrokerHeartbeat } from './heartbeat.ts'
import type { TopicSize } from './internal-topic-settings.ts'

interface Connection {
  readonly connectionId: number
  onClose(run: () => void): () => void
}

/**
 * Answers the requests that other brokers send to the active controller,
 * as messages of control.proto. Rejects with the controller's errors.
 */
export class ControllerService {
  readonly #controller: Controller
  readonly #metadata: MetadataView
  /** Id of the connection that carries each broker's heartbeats, by broker id. */
  readonly #heartbeatsOver = new Map<number, number>()

  constructor(controller: Controller, metadata: MetadataView) {
    this.#controller = controller
    this.#metadata = metadata
  }

  /** Answers a message from another broker. Returns undefined if it is for another module. */
  receive(
    request: ControlRequest,
    connection: Connection,
  ): ControlResponseBody | Promise<ControlResponseBody> | undefined {
    const controller = this.#controller
    switch (request.request) {
      case 'registerBroker':
        return controller.brokers
          .register(registrationFromWire(request.registerBroker))
          .then((brokerEpoch) => ({ registerBroker: { brokerEpoch } }))
      case 'brokerHeartbeat':
        return this.#heartbeat(heartbeatFromWire(request.brokerHeartbeat), connection)
      case 'alterPartition':
        return controller
          .alterPartition(alterPartitionFromWire(request.alterPartition))
          .then((altered) => ({ alterPartition: alteredToWire(altered) }))
      case 'allocateProducerIds':
        return controller
          .allocateProducerIds(ownerFromWire(request.allocateProducerIds))
          .then((firstProducerId) => ({ allocateProducerIds: { firstProducerId } }))
      case 'createTopicsOnDemand':
        return this.#createTopicsOnDemand(
          request.createTopicsOnDemand.names ?? [],
          sizeFromWire(request.createTopicsOnDemand),
        )
      case 'createTopics':
        return this.#createTopics(topicsFromWire(request.createTopics))
      case 'addReplicas':
        return controller.topics
          .addReplicas(topicsFromWire(request.addReplicas))
          .then(() => ({ addReplicas: { metadataOffset: this.#metadata.current.offset } }))
      case 'freeNodeId':
        return { freeNodeId: { nodeId: controller.freeNodeId() } }
      default:
        return undefined
    }
  }

  async #heartbeat(
    heartbeat: BrokerHeartbeat,
    connection: Connection,
  ): Promise<ControlResponseBody> {
    const response = await this.#controller.brokers.heartbeat(heartbeat)
    this.#watch(heartbeat.brokerId, connection)
    return { brokerHeartbeat: heartbeatResponseToWire(response) }
  }

  /**
   * Watches the connection of a broker's heartbeats. If it closes, the broker
   * may have died, and need not stay in service until its session expires.
   */
  #watch(brokerId: number, connection: Connection): void {
    const { connectionId } = connection
    if (this.#heartbeatsOver.get(brokerId) === connectionId) return
    this.#heartbeatsOver.set(brokerId, connectionId)
    connection.onClose(() => {
      if (this.#heartbeatsOver.get(brokerId) !== connectionId) return
      this.#heartbeatsOver.delete(brokerId)
      void this.#controller.brokers.fenceIfGone(brokerId)
    })
  }

  async #createTopicsOnDemand(
    names: readonly string[],
    size: TopicSize,
  ): Promise<ControlResponseBody> {
    this.#controller.requireActive()
    await this.#controller.topics.createTopicsOnDemand(names, { size })
    return { createTopicsOnDemand: { metadataOffset: this.#metadata.current.offset } }
  }

  async #createTopics(topics: readonly OwnTopic[]): Promise<ControlResponseBody> {
    this.#controller.requireActive()
    const failed = await this.#controller.topics.createOwnTopics(topics)
    const failures = [...failed].map(([name, reason]) => ({ name, reason }))
    return { createTopics: { failures, metadataOffset: this.#metadata.current.offset } }
  }
}
