import { ErrorCode } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { inChunks } from '../../base/in-chunks.ts'
import { pause } from '../../env/pause.ts'
import { BrokerError, hasCode } from '../broker-error.ts'
import { activeController } from '../cluster-info.ts'
import { electLeaders } from '../elections.ts'
import { isRetriable, type KafkaClient } from '../kafka-client.ts'
import { describeLogDirs } from '../log-dirs.ts'
import { listReassignments, reassignPartitions } from '../reassignments.ts'
import { partitionKey, type TopicPartition } from '../topic-partition.ts'
import { addedBy, type Change, isSameList, type SizedPartition } from './planner.ts'
import { ledPartitions, replicaSizes } from './survey.ts'
import type { Throttle } from './throttle.ts'

export type PlannedMove = Change<
  SizedPartition & { readonly hasStarted: boolean; readonly growsByItself?: boolean }
>

export interface MoveProgress {
  readonly doneCount: number
  readonly copiedBytes: number
  /** Why nothing moves, if that is known. */
  readonly obstacle: string | undefined
}

export interface MoverOptions {
  readonly throttle: Throttle
  readonly bytesPerSecond: number
  readonly progressed: (progress: MoveProgress) => void
}

/**
 * The most replicas that one wave (a set of moves started together) names in the throttle's
 * configs. A config has at most 32,767 bytes.
 */
const REPLICAS_PER_WAVE = 1_500
const PARTITIONS_PER_ELECTION = 1_000
const FIRST_LOOK_MS = 50
const LOOK_MS = 500
/** How long a node or the controller may be away, as for a restart. */
const PATIENCE_MS = 300_000
/** How long a node's metadata may lag behind the controller's. */
const SETTLE_MS = 15_000

/** Carries out the reassignments of a plan under a throttle, one wave of moves at a time. */
export class Mover {
  readonly #client: KafkaClient
  readonly #options: MoverOptions
  /** The moves that have been started and are not yet known to be complete. */
  #moving: readonly PlannedMove[] = []
  #doneCount = 0
  #doneBytes = 0
  #partialBytes = 0
  #isStopped = false

  constructor(client: KafkaClient, options: MoverOptions) {
    this.#client = client
    this.#options = options
  }

  get doneCount(): number {
    return this.#doneCount
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Makes `move` and `elect` resolve soon. */
  stop(): void {
    this.#isStopped = true
  }

  /** Carries out the moves. After a failure or `stop`, started reassignments remain in progress. */
  async move(moves: readonly PlannedMove[]): Promise<void> {
    this.#moving = moves.filter(({ hasStarted }) => hasStarted)
    for (const wave of wavesOf(moves)) {
      this.#report(undefined)
      await this.#patiently(() => this.#requireUnchanged(wave))
      if (this.#isStopped) return
      this.#moving = wave
      await this.#patiently(() => this.#start(wave))
      await this.#awaitWave()
    }
  }

  /**
   * Cancels the reassignments in progress, so their partitions keep their original replicas. Those
   * by which internal topics grow go on, since the cluster has begun them.
   */
  async cancel(): Promise<void> {
    const own = this.#moving.filter(({ growsByItself }) => !growsByItself)
    const cancels = own.map(({ topic, partition }) => ({
      topic,
      partition,
      replicas: null,
    }))
    if (cancels.length === 0) return
    for (const { refusal } of await reassignPartitions(this.#client, cancels)) {
      const isOver = refusal?.code === ErrorCode.NO_REASSIGNMENT_IN_PROGRESS
      if (refusal !== undefined && !isOver && !isDeleted(refusal)) throw refusal
    }
  }

  /** Resolves to the number of these partitions whose first replica could not be made to lead. */
  async elect(partitions: readonly TopicPartition[]): Promise<number> {
    if (partitions.length === 0) return 0
    const { clock } = this.#client.world
    const wanted = new Set(partitions.map(partitionKey))
    const endMs = clock.monotonicMs() + SETTLE_MS
    const backoff = new Backoff({ firstMs: FIRST_LOOK_MS, longestMs: LOOK_MS })
    for (;;) {
      const left = (await ledPartitions(this.#client, topicsOf(partitions))).filter(
        (each) => each.leader !== each.replicas[0] && wanted.has(partitionKey(each)),
      )
      if (left.length === 0 || this.#isStopped || clock.monotonicMs() > endMs) return left.length
      for (const some of inChunks(left, PARTITIONS_PER_ELECTION)) {
        await electLeaders(this.#client, 'preferred', some)
      }
      await pause(clock, backoff.next())
    }
  }

  /**
   * Throws if a partition's replicas have changed since planning. A plan may be hours old, and must
   * not take away a replica that was added since.
   */
  async #requireUnchanged(wave: readonly PlannedMove[]): Promise<void> {
    const replicasOf = await this.#replicasOf(wave)
    const changed = wave.find(
      (move) =>
        !move.hasStarted &&
        !isSameList(replicasOf.get(partitionKey(move)) ?? move.replicas, move.replicas),
    )
    if (changed === undefined) return
    const reason = `${partitionKey(changed)} has got other replicas since the plan was made`
    throw new BrokerError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, reason)
  }

  async #replicasOf(moves: readonly PlannedMove[]): Promise<Map<string, readonly number[]>> {
    const current = await ledPartitions(this.#client, topicsOf(moves))
    return new Map(current.map((each) => [partitionKey(each), each.replicas]))
  }

  async #start(wave: readonly PlannedMove[]): Promise<void> {
    const { throttle, bytesPerSecond } = this.#options
    const liveIds = (await this.#client.nodes()).map(({ id }) => id)
    const copies = wave.filter((move) => addedBy(move).length > 0)
    if (copies.length > 0) await throttle.apply(copies, liveIds, bytesPerSecond)
    // From version 1 on, the controller itself refuses to change the number of replicas (KIP-860).
    const isUnguarded =
      (await activeController(this.#client)).versionOf('AlterPartitionReassignments') === 0
    const changesCount = ({ replicas, target }: PlannedMove) => replicas.length !== target.length
    for (const [isMeant, moves] of Map.groupBy(wave, changesCount)) {
      await this.#reassign(moves, isUnguarded || isMeant)
    }
  }

  async #reassign(moves: readonly PlannedMove[], mayChangeCount: boolean): Promise<void> {
    const wanted = moves.map(({ topic, partition, target }) => ({
      topic,
      partition,
      replicas: target,
    }))
    const results = await reassignPartitions(this.#client, wanted, mayChangeCount)
    for (const { refusal, ...each } of results) {
      if (refusal === undefined || isDeleted(refusal)) continue
      throw new BrokerError(refusal.code, `${partitionKey(each)} cannot move: ${refusal.message}`)
    }
  }

  async #awaitWave(): Promise<void> {
    const { clock } = this.#client.world
    let listedMs = clock.monotonicMs()
    const backoff = new Backoff({ firstMs: FIRST_LOOK_MS, longestMs: LOOK_MS })
    for (;;) {
      const unlisted = await this.#patiently(() => this.#look())
      if (this.#moving.length === 0 || this.#isStopped) return
      if (unlisted === undefined) listedMs = clock.monotonicMs()
      else if (clock.monotonicMs() - listedMs > SETTLE_MS) {
        const reason = `somebody else has cancelled or changed the move of ${partitionKey(unlisted)}`
        throw new BrokerError(ErrorCode.NO_REASSIGNMENT_IN_PROGRESS, reason)
      }
      await pause(clock, backoff.next())
    }
  }

  /** Counts the completed moves. Resolves to a partition that is neither done nor moving. */
  async #look(): Promise<TopicPartition | undefined> {
    const listed = new Set((await listReassignments(this.#client)).map(partitionKey))
    const replicasOf = await this.#replicasOf(this.#moving)
    this.#moving = this.#moving.filter((move) => {
      if (listed.has(partitionKey(move))) return true
      // A topic that was deleted has nothing left to move.
      if (!isSameList(replicasOf.get(partitionKey(move)) ?? move.target, move.target)) return true
      this.#doneCount++
      this.#doneBytes += bytesOf([move])
      return false
    })
    this.#partialBytes = await this.#copiedSoFar()
    this.#report(undefined)
    return this.#moving.find((move) => !listed.has(partitionKey(move)))
  }

  /** Returns the bytes copied by the moves in progress. Rejects if a copying node is down. */
  async #copiedSoFar(): Promise<number> {
    const copying = [...new Set(this.#moving.flatMap(addedBy))]
    const liveIds = (await this.#client.nodes()).map(({ id }) => id)
    const down = copying.find((id) => !liveIds.includes(id))
    if (down !== undefined) {
      throw new BrokerError(ErrorCode.REPLICA_NOT_AVAILABLE, `node ${down} is down`)
    }
    const moves = new Map(this.#moving.map((move) => [partitionKey(move), move]))
    let sum = 0
    for (const replica of replicaSizes(
      await describeLogDirs(this.#client, copying, this.#moving),
    )) {
      const move = moves.get(partitionKey(replica))
      if (move === undefined || move.replicas.includes(replica.brokerId)) continue
      sum += Math.min(move.sizeBytes, replica.sizeBytes)
    }
    return sum
  }

  /** Retries a step while nodes are unavailable. Resolves to undefined after `stop`. */
  async #patiently<Value>(step: () => Promise<Value>): Promise<Value | undefined> {
    const { clock } = this.#client.world
    const endMs = clock.monotonicMs() + PATIENCE_MS
    while (!this.#isStopped) {
      try {
        return await step()
      } catch (error) {
        if (!isRetriableOrAway(error) || clock.monotonicMs() > endMs) throw error
        this.#report(error.message)
        await pause(clock, LOOK_MS)
      }
    }
    return undefined
  }

  #report(obstacle: string | undefined): void {
    const copiedBytes = this.#doneBytes + this.#partialBytes
    this.#options.progressed({ doneCount: this.#doneCount, copiedBytes, obstacle })
  }
}

/** Returns the number of bytes that these moves have to copy. */
export function bytesOf(moves: readonly Change[]): number {
  return moves.reduce((sum, move) => sum + move.sizeBytes * addedBy(move).length, 0)
}

/**
 * Splits the moves into waves, which run one after another. Moves that have already started all go
 * into the first wave, since each wave removes the throttle of the wave before.
 */
function wavesOf(moves: readonly PlannedMove[]): PlannedMove[][] {
  const waves = [moves.filter(({ hasStarted }) => hasStarted)]
  let named = waves.flat().reduce((sum, { replicas }) => sum + replicas.length, 0)
  for (const move of moves.filter(({ hasStarted }) => !hasStarted)) {
    named += move.replicas.length
    if (named > REPLICAS_PER_WAVE) {
      waves.push([])
      named = move.replicas.length
    }
    waves.at(-1)?.push(move)
  }
  return waves.filter((wave) => wave.length > 0)
}

export function topicsOf(partitions: readonly TopicPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}

function isDeleted({ code }: BrokerError): boolean {
  return code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
}

function isRetriableOrAway(error: unknown): error is Error {
  const isAway = hasCode(error, ErrorCode.BROKER_NOT_AVAILABLE)
  return isAway || (error instanceof Error && isRetriable(error))
}
