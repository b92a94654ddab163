import { type ControlRequest, type ControlResponseBody, ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import type { LeaderState, ReplicaProgress } from './leader-state.ts'
import type { QuorumActivity } from './quorum-activity.ts'
import type { RaftDriver } from './raft-driver.ts'
import { voterFromWire } from './raft-wire.ts'
import { fits, type NodeEndpoint, type ReplicaKey, type Voter } from './voter-set.ts'

export interface QuorumReplica extends ReplicaKey {
  /** The offset after the replica's last record, or -1 if it has not fetched in this epoch. */
  readonly logEndOffset: number
  /** The wall-clock time of the replica's last fetch, or -1 if it has not fetched in this epoch. */
  readonly lastFetchMs: number
  readonly lastCaughtUpMs: number
}

export interface QuorumDescription {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly highWatermark: number
  readonly voters: readonly QuorumReplica[]
  readonly observers: readonly QuorumReplica[]
  readonly endpoints: readonly { readonly nodeId: number; readonly endpoint: NodeEndpoint }[]
}

/** An observer that has not fetched for this long is no longer listed, as in Kafka. */
const OBSERVER_SESSION_MS = 300_000
const JOIN_TIMEOUT_MS = 10_000

/**
 * Describes the quorum and changes its voters (KIP-642, KIP-853). Only the leader can: on all other
 * nodes these methods throw, or reject with, NOT_LEADER_OR_FOLLOWER.
 */
export class QuorumAdministration {
  readonly #metadataLog: RaftDriver
  readonly #clock: Clock

  constructor(metadataLog: RaftDriver, clock: Clock) {
    this.#metadataLog = metadataLog
    this.#clock = clock
  }

  describe(): QuorumDescription {
    const { raft } = this.#metadataLog
    const leader = raft.leaderState
    if (leader === undefined) throw notLeader()
    const nowMs = this.#clock.monotonicMs()
    const voters = raft.voters.voters.map((voter) => {
      if (fits(voter, raft.self)) return this.#self()
      return this.#told(leader.progressOfVoter(voter) ?? unheard(voter))
    })
    const observers = [...leader.replicas].filter(
      ({ key, heardAtMs }) => !raft.voters.has(key) && nowMs - heardAtMs < OBSERVER_SESSION_MS,
    )
    return {
      leaderId: raft.leaderId,
      leaderEpoch: raft.epoch,
      highWatermark: raft.highWatermark,
      voters,
      observers: observers.map((progress) => this.#told(progress)),
      endpoints: this.controllers.endpoints,
    }
  }

  /** The controllers as far as this node knows. Available on every replica of the metadata log. */
  get controllers(): { leaderId: number; endpoints: QuorumDescription['endpoints'] } {
    const { raft } = this.#metadataLog
    return {
      leaderId: this.#metadataLog.leaderId,
      endpoints: raft.voters.voters.map(({ id, endpoint }) => ({ nodeId: id, endpoint })),
    }
  }

  /**
   * How far this node has followed the quorum, in Kafka's words. Available on every replica of the
   * metadata log.
   */
  get progress() {
    const { raft, endOffset } = this.#metadataLog
    const isObserver = raft.role === 'follower' && !raft.isVoter
    return {
      state: isObserver ? 'observer' : raft.role,
      leaderId: raft.leaderId,
      votedId: raft.votedId,
      epoch: raft.epoch,
      highWatermark: raft.highWatermark,
      logEndOffset: endOffset,
    }
  }

  get activity(): QuorumActivity {
    return this.#metadataLog.activity
  }

  /**
   * Adds a voter, and resolves when that is committed. It must already follow the leader and have
   * caught up, since a voter with an empty log could keep the others from committing.
   */
  async addVoter(voter: Voter, timeoutMs: number): Promise<void> {
    const { raft } = this.#metadataLog
    const leader = raft.leaderState
    if (leader === undefined) throw notLeader()
    if (raft.voters.byId(voter.id) !== undefined) {
      throw new KafkaError(ErrorCode.DUPLICATE_VOTER, `node ${voter.id} has a vote already`)
    }
    this.#requireFollower(leader, voter)
    const found = await this.#metadataLog.nodeAt(voter.endpoint)
    if (found?.id !== voter.id || found.directoryId !== voter.directoryId) {
      const { host, port } = voter.endpoint
      throw new KafkaError(ErrorCode.INVALID_REQUEST, `node ${voter.id} is not at ${host}:${port}`)
    }
    await this.#within(timeoutMs, this.#metadataLog.changeVoters(raft.voters.with(voter)))
  }

  #requireFollower(leader: LeaderState, voter: Voter): void {
    const { heardAtMs = -1, caughtUpAtMs = -1 } = leader.progressOf(voter) ?? {}
    const isSilent = this.#clock.monotonicMs() - heardAtMs >= this.#metadataLog.raft.timeoutMs
    if (!isSilent && caughtUpAtMs !== -1) return
    const reason = `node ${voter.id} with directory ${voter.directoryId} does not follow, or lags`
    throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT, reason)
  }

  /** Answers a controller that asks to become a voter. Returns undefined for other messages. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'joinQuorum') return undefined
    const voter = voterFromWire(request.joinQuorum.voter)
    return this.#join(voter).then(() => ({ joinQuorum: {} }))
  }

  /**
   * Gives a controller a vote. If it has lost the disk it voted with before, that vote is removed
   * first, as in Kafka. The disk counts as lost if its address does not answer with it any more.
   */
  async #join(voter: Voter): Promise<void> {
    const { raft } = this.#metadataLog
    const leader = raft.leaderState
    const before = raft.voters.byId(voter.id)
    if (leader !== undefined && before !== undefined && !fits(before, voter)) {
      this.#requireFollower(leader, voter)
      const found = await this.#metadataLog.nodeAt(before.endpoint)
      const isThere = found !== undefined && fits(found, before)
      if (!isThere) await this.removeVoter(before, JOIN_TIMEOUT_MS)
    }
    await this.addVoter(voter, JOIN_TIMEOUT_MS)
  }

  /** Removes a voter, and resolves when that is committed. A removed leader then steps down. */
  async removeVoter(key: ReplicaKey, timeoutMs: number): Promise<void> {
    const { raft } = this.#metadataLog
    if (raft.leaderState === undefined) throw notLeader()
    if (!raft.voters.has(key)) {
      const reason = `node ${key.id} with directory ${key.directoryId} has no vote`
      throw new KafkaError(ErrorCode.VOTER_NOT_FOUND, reason)
    }
    if (raft.voters.size === 1) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the last voter cannot be removed')
    }
    await this.#within(timeoutMs, this.#metadataLog.changeVoters(raft.voters.without(key)))
  }

  #self(): QuorumReplica {
    const { raft } = this.#metadataLog
    const nowMs = this.#clock.now()
    const times = { lastFetchMs: nowMs, lastCaughtUpMs: nowMs }
    return { ...raft.self, logEndOffset: raft.log.endOffset, ...times }
  }

  #told({ key, endOffset, heardAtMs, caughtUpAtMs }: ReplicaProgress): QuorumReplica {
    const sinceStartMs = this.#clock.now() - this.#clock.monotonicMs()
    const wallClock = (ms: number) => Math.round(ms + sinceStartMs)
    return {
      ...key,
      logEndOffset: endOffset,
      lastFetchMs: endOffset === -1 ? -1 : wallClock(heardAtMs),
      lastCaughtUpMs: caughtUpAtMs === -1 ? -1 : wallClock(caughtUpAtMs),
    }
  }

  /** Rejects with REQUEST_TIMED_OUT after `timeoutMs`. The change itself continues. */
  #within(timeoutMs: number, change: Promise<void>): Promise<void> {
    return within(this.#clock, timeoutMs, change, () => {
      const reason = 'the change of voters is not committed yet'
      return Promise.reject(new KafkaError(ErrorCode.REQUEST_TIMED_OUT, reason))
    })
  }
}

function unheard(key: ReplicaKey): ReplicaProgress {
  const times = { heardAtMs: -1, fetchedAtMs: -1, followedAtMs: -1, caughtUpAtMs: -1 }
  return { key, endOffset: -1, appliedOffset: -1, ...times }
}

function notLeader(): KafkaError {
  const reason = 'this node does not lead the metadata quorum'
  return new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, reason)
}
