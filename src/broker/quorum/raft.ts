import { ErrorCode, KafkaError } from '#protocol'
import { assert } from '../../base/assert.ts'
import type { Random } from '../../env/env.ts'
import { type IdentifiedEpoch, newEpochId } from '../log/checkpoints/epoch-ids.ts'
import { ElectionWait } from './election-wait.ts'
import { LeaderState } from './leader-state.ts'
import type { LogShape, OffsetAndEpoch, SnapshotId } from './log-shape.ts'
import type { ControlRecords, Destination, DurableVote, RaftAction } from './raft-actions.ts'
import type {
  BatchShape,
  BeginEpochRequest,
  EndEpochRequest,
  FetchRequest,
  FetchResponse,
  LeaderHint,
  RaftRequest,
  RaftResponse,
  ReceivingRequest,
  VoteRequest,
  VoteResponse,
} from './raft-messages.ts'
import { Tally } from './tally.ts'
import {
  fits,
  type NodeEndpoint,
  type ReplicaKey,
  type Voter,
  type VoterHistory,
  VoterSet,
} from './voter-set.ts'

export interface RaftTimes {
  /** A candidate waits this long for votes, plus a random time of up to the same length. */
  readonly electionTimeoutMs: number
  /** After this long without a response from the leader, a voter asks for pre-votes. */
  readonly fetchTimeoutMs: number
  /** A longer fetch timeout for a node that may be slow. It does not extend the leader's lease. */
  readonly fetchTimeoutMsOf?: ((nodeId: number) => number) | undefined
  readonly electionBackoffMaxMs: number
  readonly retryBackoffMs: number
  /** How long it takes to persist a vote. Each step of an election waits for that on two nodes. */
  readonly persistMs?: number
}

export interface RaftOptions {
  readonly self: ReplicaKey
  /** This node's address, or undefined if it has no controller role and so never votes. */
  readonly endpoint: NodeEndpoint | undefined
  readonly times: () => RaftTimes
  readonly random: Random
  readonly log: LogShape
  readonly voters: VoterHistory
  /** Where to look for the quorum if no voter is known, or none answers. */
  readonly bootstrap: readonly NodeEndpoint[]
  /**
   * True while the controllers move to another listener. The address that a leader tells may then
   * have another security protocol than this node uses, so that of `voters` counts.
   */
  readonly hasSeveralListeners?: boolean
  /** The vote that was persisted; undefined on an empty disk. */
  readonly durable: DurableVote | undefined
  /** How long elections wait for more voters, until this node has caught up; see `ElectionWait`. */
  readonly electionWaitMs?: number
}

export type RaftRole =
  'unattached' | 'prospective' | 'candidate' | 'leader' | 'follower' | 'resigned'

const NOBODY = -1
/**
 * Limit of the random delay before an election, which keeps the voters that miss a leader from
 * standing all at once.
 */
const MAX_PAUSE_BEFORE_STANDING_MS = 100
/**
 * Limit on how far the epoch of a message may be ahead. A real candidate is at most a few elections
 * ahead, and a single forged message must not use up the epochs. A node that was away for longer
 * learns the epoch from the responses to its own requests.
 */
const MAX_EPOCHS_AHEAD = 1_000
/** Number of fetch timeouts for which followers may sync records without causing an election. */
const SYNC_TIMEOUTS = 3
/** The pause between two rounds of pre-votes while a majority waits for one more voter. */
const ASK_AGAIN_MS = 200
/** How often in a fetch timeout a voter says that a large response is still arriving. */
const SIGNS_PER_TIMEOUT = 8

/**
 * One replica of the metadata log, as a pure state machine (KIP-595, KIP-853, KIP-996): events in,
 * actions out, with the time as a parameter.
 *
 * - An unattached node knows no leader, and may have voted. It follows a leader that it learns of.
 *   A voter becomes prospective after a timeout.
 * - A prospective node asks for pre-votes in its epoch. With a majority it becomes a candidate,
 *   otherwise a follower or unattached. After restarts it may first wait for one more voter.
 * - A candidate asks for votes in a new epoch. With a majority it leads, and after a timeout it
 *   becomes prospective.
 * - A leader appends, and commits what a majority has stored. It resigns after 1.5 fetch timeouts
 *   without a majority, or 3 during a commit.
 * - A follower fetches from the leader. After a fetch timeout without a byte from it, it becomes
 *   prospective, or unattached if it is an observer.
 * - A resigned node has led this epoch and must not do so again. After an election timeout it
 *   becomes prospective in the next epoch.
 *
 * A node that learns of a higher epoch becomes unattached in it, whatever its role; of fetch
 * requests, only a leader heeds some. An observer is a replica outside the voter set, and only ever
 * unattached or follower. A leader that is removed from the voters leads until its removal is
 * committed.
 */
export class Raft {
  readonly log: LogShape
  readonly voterHistory: VoterHistory
  readonly self: ReplicaKey
  /** Address of this node for other nodes; undefined if it never votes. */
  readonly endpoint: NodeEndpoint | undefined
  readonly #times: () => RaftTimes
  readonly #random: Random
  readonly #hasSeveralListeners: boolean
  readonly #bootstrap: readonly NodeEndpoint[]
  readonly #wait: ElectionWait
  #actions: RaftAction[] = []

  #role: RaftRole = 'unattached'
  #epoch: number
  #leaderId: number
  #leaderEndpoint: NodeEndpoint | undefined
  #voted: ReplicaKey | undefined
  #highWatermark: number
  #leader: LeaderState | undefined
  /** The votes counted so far, while this node is prospective or candidate. */
  #tally: Tally | undefined
  /** End of the election timeout, the fetch timeout or a pause, depending on the role. */
  #deadlineMs = 0
  /**
   * When a follower fetches again, an unattached node asks for the leader, or a leader announces
   * itself.
   */
  #nextSendMs = 0
  /** The only fetch in flight. Responses to earlier ones are ignored. */
  #fetching: FetchRequest | undefined
  #loadingSnapshot: SnapshotId | undefined
  /**
   * True while a snapshot replaces the log. Until that is done the node does not fetch, stand for
   * election or append.
   */
  #replacingLog = false
  /** When the leader of this epoch last answered; undefined before that. */
  #leaderHeardAtMs: number | undefined
  /** When the leader sent its last response, by its own clock; 0 if unknown. */
  #leaderSentAtMs = 0
  /** When this node last sent a fetch, or said that it is receiving. */
  #toldAtMs = 0
  /** High watermark last reported by the leader of this epoch; -1 before that. */
  #leaderHighWatermark = -1
  /**
   * True if this node was the only voter when it became leader, so that no other can have committed
   * anything.
   */
  #wasAlone = false
  /** The last epoch that this process has led. It knows exactly what it has committed in it. */
  #ledEpoch = -1
  #probed = 0
  #stopped = false

  constructor(options: RaftOptions) {
    this.self = options.self
    this.log = options.log
    this.voterHistory = options.voters
    this.endpoint = options.endpoint
    this.#hasSeveralListeners = options.hasSeveralListeners ?? false
    this.#times = options.times
    this.#random = options.random
    this.#bootstrap = options.bootstrap
    this.#wait = new ElectionWait(options.electionWaitMs ?? 0)
    this.#epoch = Math.max(options.durable?.epoch ?? 0, this.log.lastEpoch)
    const isCurrent = options.durable?.epoch === this.#epoch
    this.#leaderId = isCurrent ? (options.durable?.leaderId ?? NOBODY) : NOBODY
    this.#voted = isCurrent ? options.durable?.voted : undefined
    this.#highWatermark = this.log.snapshot?.endOffset ?? this.log.startOffset
  }

  get role(): RaftRole {
    return this.#role
  }

  get epoch(): number {
    return this.#epoch
  }

  get leaderId(): number {
    return this.#leaderId
  }

  /** Whom this node has voted for in this epoch; -1 for nobody. */
  get votedId(): number {
    return this.#voted?.id ?? NOBODY
  }

  get leader(): LeaderHint {
    return {
      epoch: this.#epoch,
      leaderId: this.#leaderId,
      endpoint: this.#role === 'leader' ? this.endpoint : this.#leaderEndpoint,
    }
  }

  /** True if the leader that this node follows has answered, and has not gone since. */
  get isInTouch(): boolean {
    return this.#role === 'follower' && this.#leaderHeardAtMs !== undefined
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  /** The offset below which this node has seen its log committed, in this run or the last. */
  get committedOffset(): number {
    return Math.max(this.#highWatermark, this.log.storedHighWatermark)
  }

  /** The fetch timeout: a replica that is silent for longer counts as gone. */
  get timeoutMs(): number {
    return this.#times().fetchTimeoutMs
  }

  get voters(): VoterSet {
    return this.voterHistory.latest
  }

  /** The progress of the replicas, or undefined unless this node leads. */
  get leaderState(): LeaderState | undefined {
    return this.#leader
  }

  /**
   * True until the removal of this node from the voters is committed. Of two voters, the one that
   * has the record of its own removal may be the only one that can win an election, and the removal
   * needs a leader to be committed.
   */
  get isVoter(): boolean {
    return this.endpoint !== undefined && this.#mayVote(this.self)
  }

  #mayVote(key: ReplicaKey): boolean {
    return this.voterHistory.mayCount(this.#highWatermark).some((set) => set.has(key))
  }

  /**
   * True if this node leads and has committed a record of its own epoch, and with it everything
   * before. A single voter is active at once.
   */
  get isActive(): boolean {
    if (this.#leader === undefined) return false
    return this.#wasAlone || this.#hasCommittedInEpoch
  }

  /** True if this node leads, and a majority has heard from it within the fetch timeout. */
  isSureToLead(nowMs: number): boolean {
    const followedAtMs = this.#leader?.majorityFollowedAtMs(nowMs) ?? nowMs
    return this.isActive && nowMs < followedAtMs + this.timeoutMs
  }

  get #hasCommittedInEpoch(): boolean {
    const { epochStartOffset = Number.POSITIVE_INFINITY } = this.#leader ?? {}
    return this.#highWatermark > epochStartOffset
  }

  /**
   * True if this node is the active leader, or has everything that its leader last reported as
   * committed.
   */
  get isCaughtUp(): boolean {
    if (this.#role !== 'follower') return this.isActive
    return this.#leaderHighWatermark >= 0 && this.#highWatermark >= this.#leaderHighWatermark
  }

  /** Latest time for the next call of `tick`. */
  get deadlineMs(): number {
    if (this.#stopped) return Number.POSITIVE_INFINITY
    const sends = this.#role === 'leader' || this.#maySend
    return sends ? Math.min(this.#deadlineMs, this.#nextSendMs) : this.#deadlineMs
  }

  /** Must be called first. A node that led the current epoch before its restart resigns. */
  start(nowMs: number): RaftAction[] {
    this.#nextSendMs = nowMs
    this.#deadlineMs = nowMs + this.#electionTimeoutMs()
    if (this.isVoter && this.#isAlone) {
      this.#becomeCandidate(nowMs)
    } else if (this.#leaderId === this.self.id) {
      this.#role = 'resigned'
      this.#nextSendMs = Number.POSITIVE_INFINITY
    } else if (this.#leaderId !== NOBODY) {
      const endpoint = this.voters.byId(this.#leaderId)?.endpoint
      if (endpoint !== undefined) this.#follow(this.#leaderId, endpoint, nowMs)
    }
    if (this.#role === 'unattached') {
      // No leader is known, and there is no need to wait for one: if there is one, the others
      // refuse the pre-votes.
      const pauseMs = this.#random.below(MAX_PAUSE_BEFORE_STANDING_MS)
      this.#deadlineMs = this.isVoter ? nowMs + pauseMs : Number.POSITIVE_INFINITY
    }
    return this.#take()
  }

  tick(nowMs: number): RaftAction[] {
    if (this.#stopped) return []
    if (this.#role === 'leader') this.#deadlineMs = this.#resignAtMs
    if (nowMs >= this.#deadlineMs) this.#timedOut(nowMs)
    if (this.#leader !== undefined) this.#sendBeginEpoch(this.#leader, nowMs)
    else if (nowMs >= this.#nextSendMs) this.#fetchOrProbe(nowMs)
    return this.#take()
  }

  /** Called when this process has not run for some time, which is no fault of the other nodes. */
  heldUp(heldUpMs: number, nowMs: number): void {
    if (this.#leader !== undefined) {
      this.#leader.forgive(heldUpMs, nowMs)
      return
    }
    const laterMs = Math.min(this.#deadlineMs + heldUpMs, nowMs + this.timeoutMs)
    this.#deadlineMs = Math.max(this.#deadlineMs, laterMs)
    if (this.#leaderHeardAtMs === undefined) return
    this.#leaderHeardAtMs = Math.min(this.#leaderHeardAtMs + heldUpMs, nowMs)
  }

  /** Called when everything below `offset` is durable. */
  flushed(offset: number, nowMs: number): RaftAction[] {
    this.log.durableOffset = Math.max(this.log.durableOffset, Math.min(offset, this.log.endOffset))
    if (this.isInTouch && this.#maySend) this.#deadlineMs = nowMs + this.#firstAnswerMs
    if (this.#role === 'leader') this.#advanceHighWatermark(nowMs)
    else if (nowMs >= this.#nextSendMs) this.#fetchOrProbe(nowMs)
    return this.#take()
  }

  /** Called when the driver has appended `count` records as leader. */
  appended(count: number): void {
    assert(this.#role === 'leader', 'only a leader appends')
    this.log.appended(this.#epoch, count)
  }

  request(request: RaftRequest, token: number, nowMs: number): RaftAction[] {
    const response = this.#stopped ? undefined : this.#respond(request, token, nowMs)
    if (response !== undefined) this.#actions.push({ type: 'respond', token, response })
    return this.#take()
  }

  /** Returns the response to a request, or undefined if the driver must answer with records. */
  #respond(request: RaftRequest, token: number, nowMs: number): RaftResponse | undefined {
    // A leader that is overdue resigns first: if this process was suspended, the request may date
    // from when the sender still followed it.
    if (this.#role === 'leader' && nowMs >= this.#resignAtMs) this.#resign(nowMs)
    switch (request.type) {
      case 'vote':
        return this.#handleVote(request, nowMs)
      case 'beginEpoch':
        return this.#handleBeginEpoch(request, nowMs)
      case 'endEpoch':
        return this.#handleEndEpoch(request, nowMs)
      case 'fetch':
        return this.#handleFetch(request, token, nowMs)
      case 'receiving':
        return this.#handleReceiving(request, nowMs)
    }
  }

  response(
    from: number,
    request: RaftRequest,
    response: RaftResponse,
    nowMs: number,
  ): RaftAction[] {
    if (this.#stopped) return this.#take()
    const isMyFetch = request === this.#fetching
    if (isMyFetch) this.#fetching = undefined
    this.#learn(response.leader, nowMs)
    if (request.epoch === this.#epoch) {
      if (request.type === 'vote' && response.type === 'vote') {
        this.#countVote(from, request, response, nowMs)
      } else if (request.type === 'fetch' && response.type === 'fetch' && isMyFetch) {
        this.#fetched(request, response, nowMs)
      } else if (request.type === 'receiving' && response.type === 'fetch') {
        this.#confirmed(response, nowMs)
      }
    }
    if (isMyFetch && nowMs >= this.#nextSendMs) this.#fetchOrProbe(nowMs)
    return this.#take()
  }

  /**
   * Called when a request has failed. `isGone` means that the leader's address refuses connections,
   * or answers with another log, so its process has ended. There is no need to wait for the fetch
   * timeout then. If others still hear from the leader, they refuse the pre-votes.
   */
  failed(request: RaftRequest, nowMs: number, isGone = false): RaftAction[] {
    if (request === this.#fetching) {
      this.#fetching = undefined
      this.#nextSendMs = Math.max(this.#nextSendMs, nowMs + this.#times().retryBackoffMs)
      // Observers lose touch, too: brokers must not register with the next process there before
      // they know its log.
      if (isGone) this.#leaderHeardAtMs = undefined
      if (isGone && this.#role === 'follower' && this.isVoter) {
        const pauseMs = this.#random.below(MAX_PAUSE_BEFORE_STANDING_MS)
        this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + pauseMs)
      }
    }
    return this.#take()
  }

  /**
   * Called when part of a large response or of a snapshot has arrived, which shows that the leader
   * is alive. A voter tells it so, since its next fetch may be seconds away.
   */
  receiving(what: RaftRequest | SnapshotId, nowMs: number): RaftAction[] {
    if (this.#stopped || (what !== this.#fetching && what !== this.#loadingSnapshot)) return []
    const to = this.#leaderDestination
    if (this.#role !== 'follower' || to === undefined) {
      // A probe has found the leader.
      this.#deadlineMs = Math.max(this.#deadlineMs, nowMs + this.timeoutMs / 4)
      return []
    }
    this.#heardLeader(nowMs)
    if (!this.isVoter || nowMs < this.#toldAtMs + this.timeoutMs / SIGNS_PER_TIMEOUT) return []
    this.#toldAtMs = nowMs
    const sender = { replica: this.self, epoch: this.#epoch, followedAtMs: this.#leaderSentAtMs }
    return [{ type: 'send', to, request: { type: 'receiving', ...sender } }]
  }

  /** Takes the leader's answer to `receiving`, on which its lease rests as on a fetch. */
  #confirmed({ error, sentAtMs = 0 }: FetchResponse, nowMs: number): void {
    if (error !== ErrorCode.NONE || !this.isInTouch) return
    this.#leaderHeardAtMs = nowMs
    this.#deadlineMs = Math.max(this.#deadlineMs, nowMs + this.timeoutMs)
    this.#leaderSentAtMs = Math.max(this.#leaderSentAtMs, sentAtMs)
  }

  /**
   * Called when a snapshot is complete. Returns true if it must replace the log now, false if it
   * came too late.
   */
  snapshotArrived(id: SnapshotId): boolean {
    if (this.#loadingSnapshot !== id || id.endOffset <= this.#highWatermark) return false
    this.#replacingLog = true
    return true
  }

  /** Called when the snapshot could not be stored. The log stays as it is. */
  snapshotRefused(): void {
    this.#replacingLog = false
  }

  /** Called when the snapshot has replaced the log. The voters it names take effect. */
  snapshotLoaded(
    id: SnapshotId,
    voters: VoterSet | undefined,
    nowMs: number,
    epochs?: readonly IdentifiedEpoch[],
  ): RaftAction[] {
    this.log.replaced(id, epochs)
    this.voterHistory.truncate(0)
    if (voters !== undefined) this.voterHistory.add(id.endOffset - 1, voters)
    this.#highWatermark = Math.max(this.#highWatermark, id.endOffset)
    this.#loadingSnapshot = undefined
    this.#replacingLog = false
    this.#nextSendMs = nowMs
    this.#fetchOrProbe(nowMs)
    return this.#take()
  }

  snapshotFailed(id: SnapshotId, nowMs: number): void {
    if (this.#loadingSnapshot !== id) return
    this.#loadingSnapshot = undefined
    this.#nextSendMs = nowMs + this.#times().retryBackoffMs
  }

  /** Called when a replica loads a snapshot from this node. */
  snapshotFetched(replica: ReplicaKey, epoch: number, nowMs: number): void {
    // The fetch counts only before the time to resign: it may have waited during a suspension.
    const isInTime = nowMs < this.#resignAtMs
    if (epoch === this.#epoch && isInTime) this.#leader?.heard(replica, nowMs)
  }

  /**
   * Changes the voters. The change takes effect at once, and is committed when `highWatermark`
   * passes the returned offset. Throws `KafkaError`.
   */
  changeVoters(voters: VoterSet, nowMs: number): { offset: number; actions: RaftAction[] } {
    if (!this.#hasCommittedInEpoch) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    if (this.#changeUnderWay) {
      throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT, 'another change of voters is under way')
    }
    const offset = this.log.endOffset
    this.#appendControl({ voters })
    this.#nextSendMs = nowMs
    this.#advanceHighWatermark(nowMs)
    return { offset, actions: this.#take() }
  }

  /** Makes a leader step down in favour of another voter. Does nothing if there is no other. */
  resign(nowMs: number): RaftAction[] {
    if (this.#role === 'leader' && !this.#isAlone) this.#resign(nowMs)
    return this.#take()
  }

  /**
   * Stops this replica. A leader steps down and names its preferred successors. No more actions
   * follow the returned ones.
   */
  stop(): RaftAction[] {
    if (this.#role === 'leader') this.#sendEndEpoch()
    this.#stopped = true
    return this.#take()
  }

  // Elections.

  #timedOut(nowMs: number): void {
    if (this.#replacingLog) {
      this.#deadlineMs = nowMs + this.#electionTimeoutMs()
      return
    }
    if (this.#role === 'follower' && this.#hasLeader(nowMs)) {
      // The leader still counts under a grown timeout. That may shrink, so it is checked soon.
      this.#deadlineMs = nowMs + this.timeoutMs / 10
      return
    }
    switch (this.#role) {
      case 'unattached':
      case 'follower':
        if (this.isVoter) this.#becomeProspective(nowMs)
        else this.#becomeUnattached(this.#epoch, nowMs)
        break
      case 'prospective':
        if (this.#tally !== undefined && this.#isWon(this.#tally)) this.#becomeProspective(nowMs)
        else this.#leaveProspective(nowMs)
        break
      case 'candidate':
        this.#becomeProspective(nowMs)
        break
      case 'resigned':
        this.#becomeUnattached(this.#epoch + 1, nowMs)
        if (this.isVoter) this.#becomeProspective(nowMs)
        break
      case 'leader':
        this.#resign(nowMs)
        break
    }
  }

  #becomeUnattached(epoch: number, nowMs: number): void {
    assert(epoch >= this.#epoch, 'epochs never decrease')
    if (epoch > this.#epoch) {
      this.#epoch = epoch
      this.#voted = undefined
      this.#leaderId = NOBODY
      this.#leaderEndpoint = undefined
      this.#persist()
    } else if (this.#role === 'follower') {
      // The leader stays known, so that no other candidate gets a vote in its epoch.
      this.#leaderEndpoint = undefined
    }
    this.#enter('unattached')
    this.#leaderHeardAtMs = undefined
    this.#deadlineMs = this.isVoter ? nowMs + this.#electionTimeoutMs() : Number.POSITIVE_INFINITY
    this.#nextSendMs = nowMs + this.#times().retryBackoffMs
  }

  /** Asks for pre-votes first (KIP-996), so as not to disturb the others with a new epoch. */
  #becomeProspective(nowMs: number): void {
    this.#enter('prospective')
    this.#stand(new Tally(this.self.id, true, this.#wait.ownMs), nowMs)
  }

  #stand(tally: Tally, nowMs: number): void {
    this.#tally = tally
    this.#deadlineMs = nowMs + this.#electionTimeoutMs()
    this.#nextSendMs = Number.POSITIVE_INFINITY
    if (this.#isWon(tally)) this.#win(tally, nowMs)
    else this.#requestVotes(tally.isPreVote)
  }

  /**
   * Reports whether the votes suffice. With an empty log, pre-votes must be unanimous: a majority
   * may have new disks, while the remaining voters have the metadata of an existing cluster.
   */
  #isWon(tally: Tally): boolean {
    const isNew = tally.isPreVote && this.log.endOffset === 0
    return isNew ? tally.isUnanimous(this.voters) : tally.isWon(this.voters)
  }

  #win(tally: Tally, nowMs: number): void {
    if (!tally.isPreVote) this.#becomeLeader(tally, nowMs)
    else if (this.#wait.isOver(tally, this.voters, nowMs)) this.#becomeCandidate(nowMs)
    else this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + ASK_AGAIN_MS)
  }

  #leaveProspective(nowMs: number): void {
    this.#wait.reset()
    if (this.#leaderId !== NOBODY && this.#leaderId !== this.self.id) {
      const endpoint = this.#leaderEndpoint ?? this.voters.byId(this.#leaderId)?.endpoint
      if (endpoint !== undefined) {
        this.#follow(this.#leaderId, endpoint, nowMs)
        return
      }
    }
    this.#becomeUnattached(this.#epoch, nowMs)
  }

  #becomeCandidate(nowMs: number): void {
    this.#epoch++
    this.#voted = this.self
    this.#leaderId = NOBODY
    this.#leaderEndpoint = undefined
    this.#leaderHeardAtMs = undefined
    this.#persist()
    this.#enter('candidate')
    this.#stand(new Tally(this.self.id, false), nowMs)
  }

  #requestVotes(preVote: boolean): void {
    for (const voter of this.voters.others(this.self)) {
      this.#send(voter, {
        type: 'vote',
        epoch: this.#epoch,
        candidate: this.self,
        voter,
        lastEpoch: this.log.lastEpoch,
        endOffset: this.log.endOffset,
        preVote,
        epochs: this.log.history.entries,
      })
    }
  }

  #countVote(from: number, request: VoteRequest, response: VoteResponse, nowMs: number): void {
    const tally = this.#tally
    if (tally?.isPreVote !== request.preVote) return
    tally.count(from, response)
    if (this.#isWon(tally)) {
      this.#win(tally, nowMs)
    } else if (tally.isLost(this.voters)) {
      // A random pause, so that competing candidates do not collide again.
      const pauseMs = 1 + this.#random.below(Math.max(1, this.#times().electionBackoffMaxMs))
      if (tally.isPreVote) this.#leaveProspective(nowMs)
      if (this.#role === 'follower') return
      this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + pauseMs)
    }
  }

  /** Answers a request for a vote, even from a candidate that is not in this node's voter set. */
  #handleVote(request: VoteRequest, nowMs: number): VoteResponse {
    const respond = (error: ErrorCode, granted = false): VoteResponse => ({
      type: 'vote',
      error,
      leader: this.leader,
      granted,
      waitMs: this.#wait.ownMs,
    })
    if (!fits(request.voter, this.self)) return respond(ErrorCode.INVALID_VOTER_KEY)
    if (request.epoch < this.#epoch) return respond(ErrorCode.FENCED_LEADER_EPOCH)
    if (request.epoch > this.#epoch + MAX_EPOCHS_AHEAD) return respond(ErrorCode.INVALID_REQUEST)
    // The candidate may have become a voter in the meantime, but it must not replace a leader that
    // is alive.
    const isStranger = !this.#mayVote(request.candidate)
    if (isStranger && this.#hasLeader(nowMs)) return respond(ErrorCode.INCONSISTENT_VOTER_SET)
    if (request.epoch > this.#epoch) this.#becomeUnattached(request.epoch, nowMs)
    const { lastEpoch, endOffset } = this.log
    const ahead = request.lastEpoch - lastEpoch || request.endOffset - endOffset
    const { candidate } = request
    const { epochs = [] } = request
    if (
      ahead >= 0 &&
      this.log.history.isLackedBy(epochs, request.endOffset, this.committedOffset)
    ) {
      this.#actions.push({ type: 'otherHistory', nodeId: candidate.id })
      return respond(ErrorCode.NONE)
    }
    if (request.preVote) return respond(ErrorCode.NONE, this.#preVote(candidate, ahead, nowMs))
    const voted = this.#voted
    if (voted !== undefined) {
      const same = voted.id === candidate.id && voted.directoryId === candidate.directoryId
      return respond(ErrorCode.NONE, same)
    }
    if (ahead < 0 || this.#leaderId !== NOBODY) return respond(ErrorCode.NONE)
    this.#voted = candidate
    this.#persist()
    this.#enter('unattached')
    this.#deadlineMs = nowMs + this.#electionTimeoutMs()
    this.#nextSendMs = nowMs + this.#times().retryBackoffMs
    return respond(ErrorCode.NONE, true)
  }

  /**
   * Decides on a pre-vote; `ahead` is negative if the candidate's log is behind. Voters miss a
   * silent leader at the same moment, and a split vote would cost an election timeout. So of two
   * that ask, only the one with the longer log goes on, or else the one with the lower id.
   */
  #preVote(candidate: ReplicaKey, ahead: number, nowMs: number): boolean {
    if (this.#hasLeader(nowMs)) return false
    const isRival = this.#role === 'prospective' && this.#leaderId !== NOBODY
    if (isRival && (ahead || this.self.id - candidate.id) < 0) {
      // This node asks again, since its rival may have declined while it still heard from the
      // leader.
      this.#requestVotes(true)
      return false
    }
    if (ahead >= 0 && this.#role === 'follower') {
      // This node gives the candidate time, instead of becoming its rival.
      this.#deadlineMs = Math.max(this.#deadlineMs, nowMs + this.#times().electionTimeoutMs / 4)
    }
    // The candidate waits for this node, which has the longer log and so stands at once.
    const isIdle = this.#role !== 'prospective' && this.#role !== 'candidate'
    if (ahead < 0 && this.#wait.ownMs > 0 && this.isVoter && isIdle) this.#deadlineMs = nowMs
    return ahead >= 0
  }

  #hasLeader(nowMs: number): boolean {
    if (this.#role === 'leader') return true
    const heardAtMs = this.#leaderHeardAtMs
    return heardAtMs !== undefined && nowMs < heardAtMs + this.#timeoutMsOf(this.#leaderId)
  }

  #timeoutMsOf(nodeId: number): number {
    const { fetchTimeoutMs, fetchTimeoutMsOf } = this.#times()
    return fetchTimeoutMsOf?.(nodeId) ?? fetchTimeoutMs
  }

  /** How long a follower waits for a leader that had no chance to answer yet. */
  get #firstAnswerMs(): number {
    return Math.min(this.#timeoutMsOf(this.#leaderId), 2 * this.timeoutMs)
  }

  // Leading.

  #becomeLeader({ granting }: Tally, nowMs: number): void {
    this.#wasAlone = this.#isAlone
    this.#ledEpoch = this.#epoch
    this.#wait.ownMs = 0
    this.#wait.reset()
    this.#leaderId = this.self.id
    this.#persist()
    this.#enter('leader')
    this.#leader = new LeaderState(this.self, () => this.voters, this.log.endOffset, nowMs)
    // The log of the only voter is the log of the quorum: everything durable in it is committed,
    // whatever its epoch.
    if (this.#wasAlone) this.#commit(this.log.durableOffset)
    const isFirst = this.voterHistory.latestOffset === -1
    const voters = isFirst
      ? this.voters.pinned(this.self)
      : this.voterHistory.afterMove(this.self, this.endpoint)
    const leaderChange = { leaderId: this.self.id, granting, epochId: newEpochId(this.#random) }
    this.#appendControl(voters === undefined ? { leaderChange } : { leaderChange, voters })
    this.#deadlineMs = this.#resignAtMs
    this.#nextSendMs = nowMs
    this.#sendBeginEpoch(this.#leader, nowMs)
  }

  #appendControl(records: ControlRecords): void {
    const { log } = this
    const baseOffset = log.endOffset
    const count = (records.leaderChange === undefined ? 0 : 1) + (records.voters ? 1 : 0)
    log.appended(this.#epoch, count, records.leaderChange?.epochId)
    if (records.voters !== undefined) this.voterHistory.add(baseOffset + count - 1, records.voters)
    this.#actions.push({ type: 'appendControl', baseOffset, epoch: this.#epoch, records })
  }

  /** Announces this leader to voters that have not fetched for a while. */
  #sendBeginEpoch(leader: LeaderState, nowMs: number): void {
    if (nowMs < this.#nextSendMs || this.endpoint === undefined) return
    const { fetchTimeoutMs } = this.#times()
    this.#nextSendMs = this.#isAlone ? Number.POSITIVE_INFINITY : nowMs + fetchTimeoutMs / 2
    for (const voter of this.voters.others(this.self)) {
      const heardAtMs = leader.progressOf(voter)?.heardAtMs
      if (heardAtMs !== undefined && nowMs < heardAtMs + fetchTimeoutMs / 2) continue
      this.#send(voter, {
        type: 'beginEpoch',
        epoch: this.#epoch,
        leaderId: this.self.id,
        endpoint: this.endpoint,
        voter,
      })
    }
  }

  get #isAlone(): boolean {
    return this.voters.isOnly(this.self)
  }

  get #resignAtMs(): number {
    const leader = this.#leader
    if (leader === undefined || this.#isAlone) return Number.POSITIVE_INFINITY
    const { persistMs = 0 } = this.#times()
    // The wait is longer during a commit, since followers do not fetch while they sync.
    const timeouts = this.#highWatermark < this.log.endOffset ? SYNC_TIMEOUTS : 1.5
    const missedAtMs = leader.majorityMissedAtMs((id) => timeouts * this.#timeoutMsOf(id))
    return missedAtMs + (this.isActive ? 0 : 2 * persistMs)
  }

  /** Steps down. A leader that has been removed from the voters does this, too. */
  #resign(nowMs: number): void {
    this.#sendEndEpoch()
    this.#enter('resigned')
    this.#deadlineMs = nowMs + this.#electionTimeoutMs()
    this.#nextSendMs = Number.POSITIVE_INFINITY
    if (!this.isVoter) this.#becomeUnattached(this.#epoch, nowMs)
  }

  #sendEndEpoch(): void {
    const progress = (key: ReplicaKey) => this.#leader?.progressOf(key)?.endOffset ?? -1
    const preferred = [...this.voters.others(this.self)].sort(
      (left, right) => progress(right) - progress(left),
    )
    for (const voter of preferred) {
      const { id } = this.self
      this.#send(voter, { type: 'endEpoch', epoch: this.#epoch, leaderId: id, preferred })
    }
  }

  /**
   * Answers a fetch. A valid one acknowledges that everything below its offset is durable on the
   * replica.
   */
  #handleFetch(request: FetchRequest, token: number, nowMs: number): FetchResponse | undefined {
    const { replica, epoch, offset } = request
    const leader = this.#leader
    if (epoch > this.#epoch) {
      // A real leader would announce itself, but a replica of another history would wait for ever.
      if (leader !== undefined && request.lastEpochId) {
        this.#becomeUnattached(Math.min(epoch, this.#epoch + MAX_EPOCHS_AHEAD), nowMs)
        if (this.#isAlone) this.#deadlineMs = nowMs
      }
      return this.emptyFetch(ErrorCode.UNKNOWN_LEADER_EPOCH)
    }
    if (epoch < this.#epoch) return this.emptyFetch(ErrorCode.FENCED_LEADER_EPOCH)
    if (leader === undefined) return this.emptyFetch(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const standing = this.log.standingOf(offset, request.lastEpoch, request.lastEpochId)
    if (standing.kind !== 'valid') {
      leader.heard(replica, nowMs)
      const hint =
        standing.kind === 'diverging' ? { diverging: standing.end } : { snapshot: standing.id }
      return { ...this.emptyFetch(ErrorCode.NONE), ...hint }
    }
    leader.fetched(request, this.log.endOffset, nowMs)
    this.#pinWhenMet(replica)
    this.#noteAddress(request)
    this.#advanceHighWatermark(nowMs)
    this.#actions.push({ type: 'serve', token, request })
    return undefined
  }

  #handleReceiving(
    { replica, epoch, followedAtMs }: ReceivingRequest,
    nowMs: number,
  ): FetchResponse {
    const leader = epoch === this.#epoch ? this.#leader : undefined
    leader?.heard(replica, nowMs, followedAtMs)
    return this.emptyFetch(leader ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  emptyFetch(error: ErrorCode): FetchResponse {
    // The high watermark is unknown until this leader has committed a record of its own epoch.
    const highWatermark = this.isActive ? this.#highWatermark : -1
    return { type: 'fetch', error, leader: this.leader, highWatermark, batches: [] }
  }

  /** Commits what is durable on a majority, once that includes a record of this leader's epoch. */
  #advanceHighWatermark(nowMs: number): void {
    const leader = this.#leader
    if (leader === undefined) return
    const offset = leader.majorityOffset(this.log.durableOffset)
    if (offset > leader.epochStartOffset) this.#commit(offset)
    if (this.#highWatermark > this.voterHistory.latestOffset && !this.isVoter) this.#resign(nowMs)
  }

  #commit(offset: number): void {
    if (offset <= this.#highWatermark) return
    this.#highWatermark = offset
    this.#actions.push({ type: 'commit', highWatermark: offset })
  }

  get #changeUnderWay(): boolean {
    return this.voterHistory.latestOffset >= this.#highWatermark
  }

  /**
   * Adds the directory id of a configured voter to the voter set when it first fetches, and that of
   * this leader if an earlier one has never met it. From then on only that disk votes.
   */
  #pinWhenMet(replica: ReplicaKey): void {
    if (!this.isActive || this.#changeUnderWay) return
    const isUnknown = ({ id }: ReplicaKey) => this.voters.byId(id)?.directoryId === ''
    const met = [this.self, replica].find((key) => key.directoryId !== '' && isUnknown(key))
    if (met !== undefined) this.#appendControl({ voters: this.voters.pinned(met) })
  }

  /**
   * Stores the new address of a voter that has moved, so that the others can ask for its vote
   * (KIP-853's UpdateRaftVoter).
   */
  #noteAddress({ replica, endpoint }: FetchRequest): void {
    if (!this.isActive || this.#changeUnderWay) return
    const voters = this.voterHistory.afterMove(replica, endpoint)
    if (voters !== undefined) this.#appendControl({ voters })
  }

  // Following.

  #follow(leaderId: number, endpoint: NodeEndpoint, nowMs: number): void {
    assert(leaderId !== this.self.id, 'nobody follows itself')
    const isNews = this.#leaderId !== leaderId
    this.#leaderId = leaderId
    const known = this.#hasSeveralListeners ? this.voters.byId(leaderId) : undefined
    this.#leaderEndpoint = known?.endpoint ?? endpoint
    this.#leaderHeardAtMs = undefined
    if (isNews) this.#persist()
    this.#enter('follower')
    const { persistMs = 0 } = this.#times()
    this.#deadlineMs = nowMs + this.#firstAnswerMs + (isNews ? persistMs : 0)
    this.#nextSendMs = nowMs
    this.#fetchOrProbe(nowMs)
  }

  /** Applies the epoch and the leader that every response contains. */
  #learn({ epoch, leaderId, endpoint }: LeaderHint, nowMs: number): void {
    if (epoch < this.#epoch) return
    if (epoch > this.#epoch) this.#becomeUnattached(epoch, nowMs)
    if (leaderId === NOBODY || leaderId === this.self.id) return
    // The epoch had that leader in another history.
    if (this.#role === 'leader') return
    if (this.#role === 'follower' && this.#leaderId === leaderId) return
    // This node asked for votes because that leader was silent. Only the leader's own message ends
    // that.
    if (this.#role === 'prospective' && this.#leaderId === leaderId) return
    const place = endpoint ?? this.voters.byId(leaderId)?.endpoint
    if (place !== undefined) this.#follow(leaderId, place, nowMs)
  }

  #handleBeginEpoch(request: BeginEpochRequest, nowMs: number): RaftResponse {
    const error = this.#epochError(request)
    if (error === ErrorCode.NONE) {
      const { epoch, leaderId, endpoint } = request
      if (epoch > this.#epoch) this.#becomeUnattached(epoch, nowMs)
      const isNews = this.#role !== 'follower' || this.#leaderId !== leaderId
      if (isNews) this.#follow(leaderId, endpoint, nowMs)
    }
    return { type: 'beginEpoch', error, leader: this.leader }
  }

  #handleEndEpoch(request: EndEpochRequest, nowMs: number): RaftResponse {
    const error = this.#epochError(request)
    if (error === ErrorCode.NONE) {
      const { epoch, leaderId, preferred } = request
      if (epoch > this.#epoch) this.#becomeUnattached(epoch, nowMs)
      this.#leaderHeardAtMs = undefined
      if (this.#leaderId === NOBODY) this.#leaderId = leaderId
      const rank = preferred.findIndex((key) => fits(key, this.self))
      // The preferred successor stands at once, the others give it time.
      const { electionBackoffMaxMs } = this.#times()
      const pauseMs = rank <= 0 ? 0 : Math.min(electionBackoffMaxMs, 50 * 2 ** rank)
      const canStand = this.isVoter && this.#role !== 'prospective' && this.#role !== 'candidate'
      if (canStand) this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + pauseMs)
      if (canStand && rank === 0) this.#timedOut(nowMs)
    }
    return { type: 'endEpoch', error, leader: this.leader }
  }

  #epochError(request: BeginEpochRequest | EndEpochRequest): ErrorCode {
    if (request.epoch < this.#epoch) return ErrorCode.FENCED_LEADER_EPOCH
    if (request.leaderId === this.self.id) return ErrorCode.INVALID_REQUEST
    if (request.epoch > this.#epoch + MAX_EPOCHS_AHEAD) return ErrorCode.INVALID_REQUEST
    const isStranger = !this.#mayVote({ id: request.leaderId, directoryId: '' })
    if (isStranger && this.#leaderId !== request.leaderId) return ErrorCode.INCONSISTENT_VOTER_SET
    if (request.type === 'beginEpoch' && !fits(request.voter, this.self)) {
      return ErrorCode.INVALID_VOTER_KEY
    }
    const isOther = this.#leaderId !== NOBODY && this.#leaderId !== request.leaderId
    return request.epoch === this.#epoch && isOther ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE
  }

  /**
   * Sends the next fetch: followers ask the leader, unattached nodes ask one node after another.
   */
  #fetchOrProbe(nowMs: number): void {
    if (!this.#maySend) return
    const to = this.#role === 'follower' ? this.#leaderDestination : this.#nextToProbe()
    if (to === undefined) {
      this.#nextSendMs = nowMs + this.#times().retryBackoffMs
      return
    }
    const request: FetchRequest = {
      type: 'fetch',
      replica: this.self,
      epoch: this.#epoch,
      offset: this.log.endOffset,
      lastEpoch: this.log.lastEpoch,
      lastEpochId: this.log.history.entries.at(-1)?.id,
      highWatermark: this.#highWatermark,
      endpoint: this.isVoter ? this.endpoint : undefined,
      followedAtMs: this.#leaderSentAtMs,
    }
    this.#fetching = request
    this.#toldAtMs = nowMs
    // No leader announces itself to an observer, so it must not wait long for a node that hangs.
    if (this.#role === 'unattached' && !this.isVoter) this.#deadlineMs = nowMs + this.timeoutMs / 4
    this.#actions.push({ type: 'send', to, request })
  }

  /**
   * True if a fetch may be sent now. A fetch acknowledges that everything below its offset is
   * durable here, so it waits for the disk, and `flushed` sends it.
   */
  get #maySend(): boolean {
    if (this.#stopped) return false
    if (this.#role !== 'follower' && this.#role !== 'unattached') return false
    if (this.#fetching !== undefined || this.#loadingSnapshot !== undefined) return false
    if (this.#replacingLog) return false
    return this.log.durableOffset === this.log.endOffset
  }

  get #leaderDestination(): Destination | undefined {
    const endpoint = this.#leaderEndpoint
    return endpoint === undefined ? undefined : { id: this.#leaderId, endpoint }
  }

  #nextToProbe(): Destination | undefined {
    const places: Destination[] = [
      ...this.voters.others(this.self),
      ...this.#bootstrap.map((endpoint) => ({ id: NOBODY, endpoint })),
    ]
    return places[this.#probed++ % places.length]
  }

  #heardLeader(nowMs: number): void {
    this.#wait.reset()
    this.#leaderHeardAtMs = nowMs
    this.#deadlineMs = nowMs + this.#times().fetchTimeoutMs
  }

  #fetched(request: FetchRequest, response: FetchResponse, nowMs: number): void {
    if (this.#role !== 'follower' || response.error !== ErrorCode.NONE) {
      this.#nextSendMs = nowMs + this.#times().retryBackoffMs
      return
    }
    this.#heardLeader(nowMs)
    // A probe that finds the leader is sent again at once. Only one answer may cut the log.
    if (this.#fetching !== undefined && (response.diverging ?? response.snapshot)) return
    this.#leaderSentAtMs = Math.max(this.#leaderSentAtMs, response.sentAtMs ?? 0)
    this.#leaderHighWatermark = response.highWatermark
    this.#nextSendMs = nowMs
    if (response.diverging !== undefined) {
      // What this log has committed may be other records than those below the leader's offset.
      this.#leaderHighWatermark = -1
      this.#truncate(response.diverging)
    } else if (response.snapshot !== undefined) {
      this.#loadSnapshot(response.snapshot)
    } else if (this.#areInOrder(request, response.batches)) {
      this.#appendFetched(response.batches)
      // The leader cannot answer before the next fetch, so `flushed` starts the timeout anew.
      if (response.batches.length > 0) this.#deadlineMs = nowMs + SYNC_TIMEOUTS * this.timeoutMs
      this.#commit(Math.min(response.highWatermark, this.log.endOffset))
      if (this.isCaughtUp) this.#wait.ownMs = 0
    } else {
      this.#nextSendMs = nowMs + this.#times().retryBackoffMs
    }
  }

  /** Truncates the log. Records that are applied are never truncated: the node stops instead. */
  #truncate(diverging: OffsetAndEpoch): void {
    const { log } = this
    const ownEnd = log.endOf(diverging.epoch).endOffset
    // Only the last epoch was compared by its id. The leader's end of another may be inside a batch.
    const endOffset = ownEnd < log.endOffset ? ownEnd : Math.min(diverging.endOffset, ownEnd)
    const { snapshot = { endOffset: 0, epoch: 0 } } = log
    const isInSnapshot = endOffset < snapshot.endOffset || diverging.epoch < snapshot.epoch
    if (isInSnapshot || endOffset < this.#highWatermark) {
      const reason = `the leader lacks metadata that was committed below offset ${this.#highWatermark}`
      this.#stopped = true
      this.#actions.push({ type: 'fatal', reason, isInSnapshot })
      return
    }
    const isOwn = log.epochAt(endOffset) === this.#ledEpoch
    const committed = endOffset < log.storedHighWatermark ? 'yes' : isOwn ? 'no' : 'unknown'
    log.truncated(endOffset)
    this.voterHistory.truncate(endOffset)
    this.#actions.push({ type: 'truncate', endOffset, committed })
  }

  #loadSnapshot(id: SnapshotId): void {
    const from = this.#leaderDestination
    if (from === undefined) return
    this.#loadingSnapshot = id
    this.#actions.push({ type: 'fetchSnapshot', id, from })
  }

  #areInOrder(request: FetchRequest, batches: readonly BatchShape[]): boolean {
    let offset = request.offset
    let epoch = request.lastEpoch
    if (offset !== this.log.endOffset) return false
    for (const batch of batches) {
      if (batch.baseOffset !== offset || batch.endOffset <= offset) return false
      if (batch.epoch < epoch || batch.epoch > this.#epoch) return false
      offset = batch.endOffset
      epoch = batch.epoch
    }
    return true
  }

  #appendFetched(batches: readonly BatchShape[]): void {
    if (batches.length === 0) return
    for (const { baseOffset, endOffset, epoch, epochId, voters } of batches) {
      this.log.appended(epoch, endOffset - baseOffset, epochId)
      if (voters !== undefined) this.voterHistory.add(voters.offset, new VoterSet(voters.set))
    }
    this.#actions.push({ type: 'append', batches })
  }

  // Helpers.

  #enter(role: RaftRole): void {
    this.#role = role
    this.#leader = undefined
    this.#tally = undefined
    this.#leaderSentAtMs = 0
    this.#leaderHighWatermark = -1
    if (role !== 'follower') this.#loadingSnapshot = undefined
    this.#fetching = undefined
    const leaderId = role === 'leader' || role === 'follower' ? this.#leaderId : NOBODY
    this.#actions.push({ type: 'changed', epoch: this.#epoch, leaderId })
  }

  #persist(): void {
    const state = { epoch: this.#epoch, leaderId: this.#leaderId, voted: this.#voted }
    this.#actions.push({ type: 'persist', state })
  }

  #send(to: Voter, request: RaftRequest): void {
    this.#actions.push({ type: 'send', to: { id: to.id, endpoint: to.endpoint }, request })
  }

  #electionTimeoutMs(): number {
    const { electionTimeoutMs, persistMs = 0 } = this.#times()
    return electionTimeoutMs + 2 * persistMs + this.#random.below(Math.max(1, electionTimeoutMs))
  }

  #take(): RaftAction[] {
    const actions = this.#actions
    this.#actions = []
    return actions
  }
}
