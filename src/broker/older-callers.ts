import { type ControlRequest, ErrorCode, KafkaError, SHARED_CONTROL_VERSION } from '#protocol'
import type { Endpoint } from '../base/host-port.ts'
import type { Logger } from '../env/env.ts'
import { COMMIT_REPORTS_FEATURE } from './controller/features.ts'
import type { MetadataImage } from './metadata/metadata-image.ts'
import { isTooOld, OlderNode, type Release } from './peer/older-node.ts'
import type { Peers } from './peer/peers.ts'
import type { Voter } from './quorum/voter-set.ts'

export interface OlderCallersOptions {
  readonly logger: Logger
  readonly metadata: { readonly current: MetadataImage }
  readonly controllers: Peers
  /** Throws `KafkaError` until the metadata log has been read. */
  readonly voters: () => readonly Voter[]
}

/** A caller waits this long at most if its own address does not answer. */
const CALL_BACK_MS = 500

/** Refuses the messages of nodes whose release is older than the previous one. */
export class OlderCallers {
  readonly #options: OlderCallersOptions
  /** What the controller listener of the caller has said, by connection. */
  readonly #calledBack = new WeakMap<object, Promise<Release | undefined>>()
  /** The connections whose refusal is in the log. */
  readonly #reported = new WeakSet<object>()

  constructor(options: OlderCallersOptions) {
    this.#options = options
  }

  /** Rejects with `KafkaError` for an older node. Returns undefined if there is nothing to check. */
  admit(request: ControlRequest, connection: object): Promise<void> | undefined {
    const [version, nodeId] = [request.version ?? 0, request.senderId ?? 0]
    // Commands and services send some of these messages too, without a node id.
    if (nodeId < 0 || !isTooOld(version)) return undefined
    return this.#check(request, nodeId, connection)
  }

  async #check(request: ControlRequest, nodeId: number, connection: object): Promise<void> {
    const mayBePrevious = request.version === SHARED_CONTROL_VERSION && !isTooOld(8)
    if (mayBePrevious && !(await this.#isBefore08(request, nodeId, connection))) return
    const { message } = new OlderNode(`node ${nodeId}`)
    if (!this.#reported.has(connection))
      this.#options.logger.error({ nodeId, reason: message }, 'refused a node of an older release')
    this.#reported.add(connection)
    // The older releases log the message of this error, whatever they have asked.
    throw new KafkaError(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, message)
  }

  /** A voter is called back. Other brokers show their release by the features that they register. */
  async #isBefore08(request: ControlRequest, nodeId: number, connection: object): Promise<boolean> {
    const { controllers, metadata } = this.#options
    if (request.request === 'registerBroker') {
      return !request.registerBroker.features?.some(({ name }) => name === COMMIT_REPORTS_FEATURE)
    }
    const endpoint = this.#controllerOf(request, nodeId)
    const release =
      endpoint &&
      (await this.#calledBack.getOrInsertComputed(connection, () =>
        controllers.releaseAt(endpoint, CALL_BACK_MS),
      ))
    if (release !== undefined) return release === 'older'
    const broker = metadata.current.brokers.get(nodeId)
    // A restore and an import register brokers without endpoints, which have never run.
    const hasRun = broker !== undefined && broker.endpoints.size > 0
    return hasRun && !broker.supportedFeatures.has(COMMIT_REPORTS_FEATURE)
  }

  #controllerOf(request: ControlRequest, nodeId: number): Endpoint | undefined {
    const { host, port } =
      request.beginQuorumEpoch?.leaderEndpoint ??
      request.joinQuorum?.voter?.endpoint ??
      this.#options.voters().find(({ id }) => id === nodeId)?.endpoint ??
      {}
    return host && port ? { host, port } : undefined
  }
}
