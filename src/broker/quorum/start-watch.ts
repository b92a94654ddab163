import { type controlWire, ErrorCode, KafkaError, ProtocolError } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import { type Clock, type Logger, NetworkError, type Timer } from '../../env/env.ts'
import type { Raft } from './raft.ts'
import { keyFromWire, voterFromWire } from './raft-wire.ts'
import { fits, type NodeEndpoint } from './voter-set.ts'

export type QuorumResponse = controlWire.control.QuorumStateResponse.$Properties

export interface StartWatchOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly raft: Raft
  /** Further addresses at which this node looks for the quorum. */
  readonly bootstrap: readonly NodeEndpoint[]
  /** Asks a node for its view of the quorum. Rejects if no node of this cluster answers there. */
  readonly stateAt: (endpoint: NodeEndpoint) => Promise<QuorumResponse>
  /** Called with the controllers that keep this node waiting, each time that they are logged. */
  readonly onWaiting?: OnWaiting | undefined
}

/** A controller that keeps this node from starting. */
export interface Obstacle {
  /** The controller's address, as host and port. */
  readonly controller: string
  readonly hasAnswered: boolean
  readonly reason: string
}

export type OnWaiting = (obstacles: readonly Obstacle[]) => void

interface Place {
  /** The id of the node that should answer at this address, if that is known. */
  readonly id?: number
  readonly endpoint: NodeEndpoint
}

const NO_CLUSTER =
  'it waits for a cluster, too. Name all controllers in controller.quorum.voters, or let one begin with kafka-storage format --standalone'
const FIRST_REPORT_MS = 3_000
const REPORT_INTERVAL_MS = 10_000

/**
 * While a start waits for the quorum, reports which controllers do not answer, or have lost their
 * disks.
 */
export class StartWatch {
  readonly #options: StartWatchOptions
  #timer: Timer | undefined
  #stopped = false

  constructor(options: StartWatchOptions) {
    this.#options = options
    this.#reportAfter(FIRST_REPORT_MS)
  }

  stop(): void {
    this.#stopped = true
    this.#timer?.cancel()
  }

  #reportAfter(delayMs: number): void {
    this.#timer = this.#options.clock.after(delayMs, () => void this.#report())
  }

  async #report(): Promise<void> {
    const { raft, bootstrap } = this.#options
    // This node is asked, too: the others may have the same wrong address for it.
    const places = new Map<string, Place>(
      [...bootstrap.map((endpoint) => ({ endpoint })), ...raft.voters.voters].map((place) => [
        hostPort(place.endpoint.host, place.endpoint.port),
        place,
      ]),
    )
    const found = await Promise.all([...places].map((entry) => this.#obstacleAt(...entry)))
    if (this.#stopped) return
    const obstacles = found.filter((obstacle) => obstacle !== undefined)
    for (const { controller, reason } of obstacles) {
      this.#options.logger.warn({ controller, reason }, 'waiting for a controller')
    }
    this.#options.onWaiting?.(obstacles)
    this.#reportAfter(REPORT_INTERVAL_MS)
  }

  /** Returns why a controller can neither vote for this node nor lead it, if that is so. */
  async #obstacleAt(controller: string, place: Place): Promise<Obstacle | undefined> {
    const { stateAt } = this.#options
    try {
      const reason = this.#conflictWith(place, await stateAt(place.endpoint))
      return reason === undefined ? undefined : { controller, hasAnswered: true, reason }
    } catch (error) {
      if (!isNoResponse(error)) throw error
      return { controller, hasAnswered: false, reason: `${error.message}${this.#hintFor(error)}` }
    }
  }

  #hintFor(error: Error): string {
    const { raft } = this.#options
    if (error instanceof KafkaError && error.code === ErrorCode.INCONSISTENT_CLUSTER_ID) {
      return ', but the data directory of this node belongs to another one'
    }
    const isNew = raft.isVoter && raft.log.endOffset === 0
    return isNew ? '; a new cluster begins once all its controllers have been reached' : ''
  }

  #conflictWith({ id }: Place, { replica, voters = [] }: QuorumResponse): string | undefined {
    const { raft } = this.#options
    const other = keyFromWire(replica)
    if (id !== undefined && id !== other.id) {
      return `node ${other.id} answers there, not node ${id} as in controller.quorum.voters`
    }
    if (raft.voters.voters.length === 0 && !voters?.length && other.id !== raft.self.id) {
      return NO_CLUSTER
    }
    const before = raft.voters.byId(other.id)
    if (before !== undefined && !fits(before, other)) {
      return `its vote belongs to its former disk, directory.id=${before.directoryId}`
    }
    const self = voters?.map(voterFromWire).find(({ id }) => id === raft.self.id)
    if (self !== undefined && !fits(self, raft.self)) {
      return `the vote of this node belongs to its former disk, directory.id=${self.directoryId}`
    }
    return undefined
  }
}

/**
 * Reports whether no node of this cluster has answered, or not in a way that this one understands.
 */
export function isNoResponse(error: unknown): error is Error {
  return (
    error instanceof NetworkError || error instanceof KafkaError || error instanceof ProtocolError
  )
}
