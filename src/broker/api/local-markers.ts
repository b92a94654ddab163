import { ErrorCode, KafkaError } from '#protocol'
import { OFFSETS_TOPIC } from '../../config/internal-topics.ts'
import type { Clock } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import type { GroupCoordinator } from '../group/group-coordinator.ts'
import { takesMarkers } from '../replica/produce/mirror-refusal.ts'
import { awaitAppend } from '../replica/produce/pending-appends.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { MarkedPartition, MarkerDestination, MarkersToWrite } from '../txn/markers.ts'

/** The markers written in one turn of the event loop. Tens of thousands take almost a second. */
const MARKERS_PER_TURN = 100

/** Writes transaction markers to partitions that this broker leads. */
export class LocalMarkers implements MarkerDestination {
  readonly #replicas: Pick<ReplicaManager, 'leaderOf'>
  readonly #groups: Pick<GroupCoordinator, 'endTransaction'>
  readonly #clock: Clock

  constructor(
    replicas: Pick<ReplicaManager, 'leaderOf'>,
    groups: Pick<GroupCoordinator, 'endTransaction'>,
    clock: Clock,
  ) {
    this.#replicas = replicas
    this.#groups = groups
    this.#clock = clock
  }

  async write(markers: MarkersToWrite): Promise<readonly ErrorCode[]> {
    const writing: Promise<ErrorCode>[] = []
    for (const partition of markers.partitions) {
      if (writing.length > 0 && writing.length % MARKERS_PER_TURN === 0)
        await endOfTurn(this.#clock)
      writing.push(this.#writeOne(markers, partition))
    }
    return Promise.all(writing)
  }

  async #writeOne(markers: MarkersToWrite, { topic, partition }: MarkedPartition) {
    try {
      // The group coordinator of the partition must also apply the end of the transaction.
      if (topic === OFFSETS_TOPIC) await this.#groups.endTransaction(partition, markers)
      else await this.#append(markers, topic, partition)
      return ErrorCode.NONE
    } catch (error) {
      if (error instanceof KafkaError) return leaderCode(error.code)
      throw error
    }
  }

  #append(markers: MarkersToWrite, topic: string, index: number): Promise<void> {
    const partition = this.#replicas.leaderOf(topic, index)
    if (!takesMarkers(partition)) return Promise.resolve()
    return awaitAppend((pending) =>
      partition.appendMarker(markers, this.#clock.now(), partition.leaderEpoch, pending),
    )
  }
}

/** Converts a group coordinator's errors to a partition leader's, which the sender expects. */
function leaderCode(code: ErrorCode): ErrorCode {
  switch (code) {
    case ErrorCode.NOT_COORDINATOR:
    case ErrorCode.COORDINATOR_NOT_AVAILABLE:
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
      return ErrorCode.NOT_LEADER_OR_FOLLOWER
    default:
      return code
  }
}
