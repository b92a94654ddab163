import { ErrorCode, type FetchResponse } from '#protocol'
import { pause } from '../env/pause.ts'
import { accepted, BrokerError, errorOfLeader } from './broker-error.ts'
import { fetchToEnd } from './cleaned-tails.ts'
import type { KafkaClient } from './kafka-client.ts'
import { connectToLeader, Leaders } from './leaders.ts'
import { type IsolationLevel, listOffsets, OffsetTime } from './offsets.ts'
import { byTopic, type Position, partitionKey } from './topic-partition.ts'

export type FetchedPartition = FetchResponse['responses'][number]['partitions'][number]

/** Reads a response from `offset` on, and returns the offset up to which it has got. */
export type Take = (fetched: FetchedPartition, position: Position) => number

/**
 * Fetches records that are known to exist. Unlike a `Reader` it fetches nothing ahead, and fails if
 * a log has become shorter, where that would wait for ever.
 */
export class Fetcher {
  readonly #client: KafkaClient
  readonly #topics: readonly string[]
  readonly #isolation: IsolationLevel
  readonly #partitionMaxBytes: number
  #leaders: Leaders | undefined

  constructor(
    client: KafkaClient,
    topics: readonly string[],
    isolation: IsolationLevel,
    partitionMaxBytes: number,
  ) {
    this.#client = client
    this.#topics = topics
    this.#isolation = isolation
    this.#partitionMaxBytes = partitionMaxBytes
  }

  /** Fetches once, from the leader of the first position. Resolves to those that have moved on. */
  next(positions: readonly Position[], take: Take): Promise<readonly Position[]> {
    return this.#client.withRetries(async () => {
      const leaders = this.#leaders ?? (await Leaders.of(this.#client, this.#topics))
      // After a failure, the leader may have moved.
      this.#leaders = undefined
      const [[leader, led] = [-1, []]] = leaders.byLeader(positions)
      const moved = await this.#fetch(leader, led, take)
      this.#leaders = leaders
      return moved
    })
  }

  async #fetch(leader: number, positions: readonly Position[], take: Take): Promise<Position[]> {
    const partitionMaxBytes = this.#partitionMaxBytes
    const reply = await fetchToEnd(await connectToLeader(this.#client, leader), {
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: partitionMaxBytes * positions.length,
      isolationLevel: this.#isolation === 'read_committed' ? 1 : 0,
      topics: byTopic(positions).map(([topic, own]) => ({
        topic,
        partitions: own.map(({ partition, offset }) => ({
          partition,
          fetchOffset: offset,
          partitionMaxBytes,
        })),
      })),
      forgottenTopicsData: [],
    })
    accepted(reply)
    const moved: Position[] = []
    let problem = 'the log has become shorter while it was read'
    for (const position of positions) {
      const fetched = reply.responses
        .flatMap(({ topic, partitions }) => (topic === position.topic ? partitions : []))
        .find(({ partitionIndex }) => partitionIndex === position.partition)
      const offset =
        fetched === undefined ? position.offset : await this.#read(fetched, position, take)
      if (offset > position.offset) moved.push({ ...position, offset })
      else if ((fetched?.lastStableOffset ?? -1) > offset) {
        problem = `the records of ${partitionKey(position)} do not come; the bucket may be away`
      }
    }
    if (moved.length > 0) return moved
    if (reply.throttleTimeMs <= 0) throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, problem)
    await pause(this.#client.world.clock, reply.throttleTimeMs)
    return moved
  }

  async #read(fetched: FetchedPartition, position: Position, take: Take): Promise<number> {
    if (fetched.errorCode === ErrorCode.NONE) return take(fetched, position)
    if (fetched.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) throw errorOfLeader(fetched.errorCode)
    const [start] = await listOffsets(this.#client, [{ time: OffsetTime.earliest, ...position }])
    return start?.offset ?? 0
  }
}
