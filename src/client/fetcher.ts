import { clientCodecs, ErrorCode, type FetchResponse, ZERO_UUID } from '#protocol'
import type { BrokerConnection } from './broker-connection.ts'
import { BrokerError, errorOfLeader, throwIfError } from './broker-error.ts'
import { withCleanedTails } from './cleaned-tails.ts'
import type { KafkaClient } from './kafka-client.ts'
import { connectToLeader, Leaders } from './leaders.ts'
import { type IsolationLevel, OffsetTime, offsetsOfLeader } from './offsets.ts'
import { byTopic, type Position, partitionKey } from './topic-partition.ts'

export type FetchedPartition = FetchResponse['responses'][number]['partitions'][number]

export interface FetchPosition extends Position {
  /** With the id, a recreated topic is not mistaken for the old one (from Kafka 3.1 on). */
  readonly topicId?: string | undefined
}

export interface FetchOptions {
  readonly isolation: IsolationLevel
  /** How long the broker may wait for records. Other requests on the connection wait as well. */
  readonly maxWaitMs: number
  /** Default: 1. With 0 the broker does not wait for records that are in the bucket either. */
  readonly minBytes?: number
  /** The limit for the response. Its first batch is returned whatever its size (KIP-74). */
  readonly maxBytes: number
  readonly partitionMaxBytes?: number
}

/** The result of a successful fetch. It may have no batch, and its last batch may be incomplete. */
interface Records {
  readonly kind: 'records'
  readonly data: FetchedPartition
}

/** The result of a fetch at an offset that the log does not have. */
interface OutOfRange {
  readonly kind: 'belowStart' | 'beyondEnd'
  readonly startOffset: number
  /** The high watermark, or with `read_committed` the last stable offset. */
  readonly endOffset: number
  /** The offset at which to continue so that the fewest records are skipped or read again. */
  readonly nearestOffset: number
}

/**
 * The result of a failed fetch. `topicReplaced` means that the leader has no topic with that id.
 * The error is retriable, since only new metadata shows whether the topic is gone or just new.
 */
interface Failure {
  readonly kind: 'topicReplaced' | 'error'
  readonly error: BrokerError
}

export type Fetched<Each extends FetchPosition = FetchPosition> = (
  | Records
  | OutOfRange
  | Failure
) & { readonly position: Each }

const FIRST_VERSION_WITH_IDS = 13

/** A broker reads no request of a throttled connection before this time (KIP-219). */
const throttledUntilMs = new WeakMap<BrokerConnection, number>()

/**
 * Fetches once from a leader, which serves the first positions first. Resolves to a result for each
 * position, in their order, or to none if the client is throttled: the next fetch then waits at the
 * broker. Rejects if the request fails as a whole, and does not retry.
 */
export async function fetchFrom<Each extends FetchPosition>(
  client: KafkaClient,
  leader: number,
  positions: readonly Each[],
  options: FetchOptions,
): Promise<Fetched<Each>[]> {
  const connection = await connectToLeader(client, leader)
  const { responses, throttleTimeMs } = await send(client, connection, positions, options)
  if (responses.length === 0 && throttleTimeMs > 0) return []
  const answers = new Map<string, FetchedPartition>()
  for (const { topic, partitions } of responses) {
    for (const data of partitions) {
      answers.set(partitionKey({ topic, partition: data.partitionIndex }), data)
    }
  }
  const outside = positions.filter(
    (position) => answers.get(partitionKey(position))?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE,
  )
  const ranges = outside.length > 0 ? await rangesOf(connection, outside, options) : undefined
  return positions.map((position): Fetched<Each> => {
    const data = answers.get(partitionKey(position))
    if (data?.errorCode === ErrorCode.NONE) return { kind: 'records', position, data }
    return { position, ...(ranges?.get(position) ?? failureOf(position, data?.errorCode)) }
  })
}

async function send(
  { settings, world: { clock } }: KafkaClient,
  connection: BrokerConnection,
  positions: readonly FetchPosition[],
  { isolation, maxWaitMs, minBytes = 1, maxBytes, partitionMaxBytes = maxBytes }: FetchOptions,
): Promise<FetchResponse> {
  const topics = byTopic(positions).map(([topic, own]) => ({
    topic,
    topicId: own[0]?.topicId ?? ZERO_UUID,
    partitions: own.map(({ partition, offset }) => ({
      partition,
      fetchOffset: offset,
      partitionMaxBytes,
    })),
  }))
  const isolationLevel = isolation === 'read_committed' ? 1 : 0
  const request = { maxWaitMs, minBytes, maxBytes, isolationLevel, topics, forgottenTopicsData: [] }
  const throttledMs = Math.max(0, (throttledUntilMs.get(connection) ?? 0) - clock.monotonicMs())
  const timeoutMs = Math.ceil(throttledMs) + maxWaitMs + settings.requestTimeoutMs
  const byId = takesIds(connection) && topics.every(({ topicId }) => topicId !== ZERO_UUID)
  const response = await (byId
    ? connection.requestIn(FIRST_VERSION_WITH_IDS, 'Fetch', request, timeoutMs)
    : connection.request('Fetch', request, timeoutMs))
  if (response.throttleTimeMs > 0) {
    throttledUntilMs.set(connection, clock.monotonicMs() + response.throttleTimeMs)
  }
  throwIfError(response)
  if (!byId) return withCleanedTails(connection, request, response)
  const names = new Map(topics.map(({ topic, topicId }) => [topicId, topic]))
  const responses = response.responses.map(({ topicId, partitions }) => ({
    topic: names.get(topicId) ?? '',
    topicId,
    partitions,
  }))
  return withCleanedTails(connection, request, { ...response, responses })
}

function takesIds({ apiVersions }: BrokerConnection): boolean {
  const offered = apiVersions.apiKeys.find(({ apiKey }) => apiKey === clientCodecs.Fetch.apiKey)
  return (offered?.maxVersion ?? 0) >= FIRST_VERSION_WITH_IDS
}

/** Asks the leader for the logs' bounds, since OFFSET_OUT_OF_RANGE does not report them. */
async function rangesOf(
  connection: BrokerConnection,
  positions: readonly Position[],
  { isolation }: FetchOptions,
): Promise<Map<Position, OutOfRange>> {
  const ask = (time: number) => {
    const questions = positions.map(({ topic, partition }) => ({ topic, partition, time }))
    return offsetsOfLeader(connection, questions, isolation)
  }
  const [starts, ends] = await Promise.all([ask(OffsetTime.earliest), ask(OffsetTime.latest)])
  return new Map(
    positions.map((position) => {
      const startOffset = starts.get(partitionKey(position))?.offset ?? 0
      const endOffset = ends.get(partitionKey(position))?.offset ?? 0
      const kind = position.offset < startOffset ? 'belowStart' : 'beyondEnd'
      const nearestOffset = Math.max(startOffset, Math.min(position.offset, endOffset))
      return [position, { kind, startOffset, endOffset, nearestOffset }]
    }),
  )
}

/** The default `errorCode` applies to a partition that the response leaves out. */
function failureOf(
  position: Position,
  errorCode: number = ErrorCode.NOT_LEADER_OR_FOLLOWER,
): Failure {
  if (errorCode === ErrorCode.CORRUPT_MESSAGE) {
    const damage = `${partitionKey(position)} is damaged at offset ${position.offset}`
    const message = `the broker answered CORRUPT_MESSAGE: ${damage}; see ottla logs --help`
    return { kind: 'error', error: errorOfLeader(errorCode, message) }
  }
  if (errorCode !== ErrorCode.UNKNOWN_TOPIC_ID && errorCode !== ErrorCode.INCONSISTENT_TOPIC_ID) {
    return { kind: 'error', error: errorOfLeader(errorCode) }
  }
  return { kind: 'topicReplaced', error: errorOfLeader(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) }
}

/** Processes a fetched partition from `position` on, and returns the offset to fetch next. */
export type Take = (fetched: FetchedPartition, position: Position) => number

/**
 * Fetches records that are known to exist. Unlike a `Reader`, it fetches nothing ahead. It fails if
 * a topic was created again, or if a log has become shorter, where a `Reader` would wait for ever.
 */
export class Fetcher {
  readonly #client: KafkaClient
  readonly #topics: readonly string[]
  readonly #isolation: IsolationLevel
  readonly #partitionMaxBytes: number
  #leaders: Leaders | undefined
  /** The topics' ids in the first metadata response, by topic name. */
  #topicIds: ReadonlyMap<string, string> | undefined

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

  /** Fetches once, from the first position's leader. Resolves to the positions that advanced. */
  next(positions: readonly Position[], take: Take): Promise<readonly Position[]> {
    return this.#client.withRetries(async () => {
      const leaders = this.#leaders ?? (await Leaders.of(this.#client, this.#topics))
      // The cached leaders are kept only after a success, since a failure may mean that one moved.
      this.#leaders = undefined
      const [[leader, led] = [-1, []]] = leaders.byLeader(positions)
      this.#topicIds ??= leaders.topicIds
      const withIds = led.map(({ topic, partition, offset }) => {
        const topicId = leaders.topicIds.get(topic)
        if (topicId === this.#topicIds?.get(topic)) return { topic, topicId, partition, offset }
        const reason = `the topic ${topic} was deleted and created again`
        throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_ID, reason)
      })
      const moved = await this.#fetch(leader, withIds, take)
      this.#leaders = leaders
      return moved
    })
  }

  async #fetch(
    leader: number,
    positions: readonly FetchPosition[],
    take: Take,
  ): Promise<Position[]> {
    const results = await fetchFrom(this.#client, leader, positions, {
      isolation: this.#isolation,
      maxWaitMs: 0,
      maxBytes: this.#partitionMaxBytes * positions.length,
      partitionMaxBytes: this.#partitionMaxBytes,
    })
    // Errors are thrown before any call of `take`, since a retry would pass the records again.
    for (const fetched of results) if ('error' in fetched) throw fetched.error
    const moved: Position[] = []
    let problem = 'the log has become shorter while it was read'
    for (const fetched of results) {
      const { topic, partition } = fetched.position
      let { offset } = fetched.position
      if (fetched.kind === 'records') offset = take(fetched.data, fetched.position)
      if (fetched.kind === 'belowStart') offset = fetched.startOffset
      if (offset > fetched.position.offset) moved.push({ topic, partition, offset })
      else if (fetched.kind === 'records' && fetched.data.lastStableOffset > offset) {
        problem = `the records of ${topic}-${partition} do not come; the bucket may be away`
      }
    }
    if (moved.length > 0 || results.length === 0) return moved
    throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, problem)
  }
}
