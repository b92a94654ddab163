import type { FetchRequest } from './raft-messages.ts'
import type { ReplicaKey, VoterSet } from './voter-set.ts'

type ValidFetch = Pick<FetchRequest, 'replica' | 'offset' | 'highWatermark' | 'followedAtMs'>

/** What a leader knows about a replica that has fetched from it. */
export interface ReplicaProgress {
  readonly key: ReplicaKey
  /** The replica's durable end offset, or -1 if it has not fetched in this epoch. */
  endOffset: number
  /** The offset below which the replica has applied all records. */
  appliedOffset: number
  /** When the replica was last heard from; at first, when the epoch began. */
  heardAtMs: number
  /** When the replica's last valid fetch arrived; at first, when the epoch began. */
  fetchedAtMs: number
  /** The replica has heard from this leader since this time, at first the epoch's start. */
  followedAtMs: number
  /** When the replica last had the leader's whole log; -1 if never. */
  caughtUpAtMs: number
}

/**
 * Limit on the replicas remembered, since observers come and go. The observer that has been silent
 * for longest is dropped.
 */
const MAX_REPLICAS = 1_000

export class LeaderState {
  readonly epochStartOffset: number
  readonly #self: ReplicaKey
  readonly #voters: () => VoterSet
  readonly #startedAtMs: number
  /** The time from which the silence of a voter counts that has not fetched yet. */
  #unheardSinceMs: number
  readonly #replicas = new Map<string, ReplicaProgress>()

  constructor(self: ReplicaKey, voters: () => VoterSet, epochStartOffset: number, nowMs: number) {
    this.#self = self
    this.#voters = voters
    this.epochStartOffset = epochStartOffset
    this.#startedAtMs = nowMs
    this.#unheardSinceMs = nowMs
  }

  progressOf(key: ReplicaKey): ReplicaProgress | undefined {
    return this.#replicas.get(nameOf(key))
  }

  get replicas(): Iterable<ReplicaProgress> {
    return this.#replicas.values()
  }

  /** Records a valid fetch. On the replica, everything below its offset is durable. */
  fetched(request: ValidFetch, leaderEndOffset: number, nowMs: number): void {
    const { offset } = request
    this.heard(request.replica, nowMs, request.followedAtMs)
    const progress = this.#replica(request.replica)
    progress.endOffset = offset
    progress.appliedOffset = request.highWatermark
    progress.fetchedAtMs = nowMs
    if (offset >= leaderEndOffset) progress.caughtUpAtMs = nowMs
  }

  /**
   * Records a sign of life of a replica whose position is unknown, because its log diverges or it
   * is still receiving a response or a snapshot.
   */
  heard(key: ReplicaKey, nowMs: number, followedAtMs = 0): void {
    const progress = this.#replica(key)
    progress.heardAtMs = nowMs
    if (followedAtMs <= nowMs) progress.followedAtMs = Math.max(progress.followedAtMs, followedAtMs)
  }

  /**
   * Reports whether all replicas heard from since `sinceMs` have applied everything below `offset`.
   */
  isAppliedEverywhere(offset: number, sinceMs: number): boolean {
    for (const { appliedOffset, heardAtMs } of this.#replicas.values()) {
      if (appliedOffset < offset && heardAtMs >= sinceMs) return false
    }
    return true
  }

  /** Returns the largest offset below which everything is durable on a majority, or -1. */
  majorityOffset(ownDurableOffset: number): number {
    const voters = this.#voters()
    const offsets = voters.voters.map((voter) => {
      if (voter.id === this.#self.id) return ownDurableOffset
      return this.progressOfVoter(voter)?.endOffset ?? -1
    })
    return offsets.sort((left, right) => right - left)[voters.majority - 1] ?? -1
  }

  /** Excludes a pause of this process from the time for which the replicas have been silent. */
  forgive(heldUpMs: number, nowMs: number): void {
    this.#unheardSinceMs = Math.min(this.#unheardSinceMs + heldUpMs, nowMs)
    for (const progress of this.#replicas.values()) {
      progress.heardAtMs = Math.min(progress.heardAtMs + heldUpMs, nowMs)
    }
  }

  /** Returns when a majority will have been silent for too long. The leader counts if it votes. */
  majorityMissedAtMs(timeoutMsOf: (voterId: number) => number): number {
    return this.#ofMajority(
      Number.POSITIVE_INFINITY,
      (progress, id) => (progress?.heardAtMs ?? this.#unheardSinceMs) + timeoutMsOf(id),
    )
  }

  /** Returns the latest time since which a majority has heard from this leader. */
  majorityFollowedAtMs(nowMs: number): number {
    return this.#ofMajority(nowMs, (progress) => progress?.followedAtMs ?? this.#startedAtMs)
  }

  #ofMajority(
    ownMs: number,
    timeOf: (progress: ReplicaProgress | undefined, voterId: number) => number,
  ): number {
    const voters = this.#voters()
    const times = voters.voters.map((voter) =>
      voter.id === this.#self.id ? ownMs : timeOf(this.progressOfVoter(voter), voter.id),
    )
    return times.sort((left, right) => right - left)[voters.majority - 1] ?? this.#startedAtMs
  }

  /**
   * Returns the progress of a voter. A configured voter may fetch with a directory id that is not
   * in the voter set yet.
   */
  progressOfVoter(voter: ReplicaKey): ReplicaProgress | undefined {
    const known = this.progressOf(voter)
    if (known !== undefined || voter.directoryId !== '') return known
    let best: ReplicaProgress | undefined
    for (const progress of this.#replicas.values()) {
      if (progress.key.id !== voter.id) continue
      if (best === undefined || progress.heardAtMs > best.heardAtMs) best = progress
    }
    return best
  }

  #replica(key: ReplicaKey): ReplicaProgress {
    const name = nameOf(key)
    let progress = this.#replicas.get(name)
    if (progress === undefined) {
      if (this.#replicas.size >= MAX_REPLICAS) this.#forgetOldestObserver()
      progress = {
        key,
        endOffset: -1,
        appliedOffset: -1,
        heardAtMs: this.#startedAtMs,
        fetchedAtMs: this.#startedAtMs,
        followedAtMs: this.#startedAtMs,
        caughtUpAtMs: -1,
      }
      this.#replicas.set(name, progress)
    }
    return progress
  }

  #forgetOldestObserver(): void {
    const ofVoters = this.#voters().voters.map((voter) => this.progressOfVoter(voter))
    let oldest: ReplicaProgress | undefined
    for (const progress of this.#replicas.values()) {
      if (ofVoters.includes(progress)) continue
      if (oldest === undefined || progress.heardAtMs < oldest.heardAtMs) oldest = progress
    }
    if (oldest !== undefined) this.#replicas.delete(nameOf(oldest.key))
  }
}

function nameOf({ id, directoryId }: ReplicaKey): string {
  return `${id}/${directoryId}`
}
