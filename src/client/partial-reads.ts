// Reads for people who look at a cluster that is partly down. Each resolves to what the brokers can
// tell, and says what is missing. Errors that are no outage, such as a missing right, still reject.
import { ErrorCode } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import { OFFSETS_TOPIC } from '../config/internal-topics.ts'
import { NetworkError, TlsError } from '../env/env.ts'
import { BrokerError, errorOfLeader, hasCode } from './broker-error.ts'
import { byGroupId, type GroupListing, groupsOfBroker } from './groups.ts'
import type { KafkaClient } from './kafka-client.ts'
import { connectToLeader, Leaders } from './leaders.ts'
import { answersOfLeader, type IsolationLevel, PARTITIONS_PER_REQUEST } from './offsets.ts'
import { partitionKey, type TopicPartition } from './topic-partition.ts'

/** The time for retries, in which a new leader can open its partition. */
const RETRY_MS = 2_000

/** Returns an error that a broker or a partition causes by being down. Throws all others. */
export function asOutage(error: unknown): Error {
  if (error instanceof NetworkError && !(error instanceof TlsError)) return error
  const isGone = hasCode(error, ErrorCode.BROKER_NOT_AVAILABLE)
  if (error instanceof BrokerError && (error.isRetriable || isGone)) return error
  throw error
}

/** Repeats `run` for a short time. Resolves to its result, or to the outage that prevents it. */
export function orOutage<Value>(
  client: KafkaClient,
  run: () => Promise<Value>,
  retryMs = Math.min(RETRY_MS, client.settings.timeoutMs),
): Promise<Value | Error> {
  return client.withRetries(run, retryMs).catch(asOutage)
}

/** Both maps are keyed by `partitionKey`. */
export interface KnownOffsets {
  readonly offsets: ReadonlyMap<string, number>
  readonly failures: ReadonlyMap<string, Error>
}

/** Like `offsetsAt`, but a partition that fails does not fail the others. */
export async function knownOffsets(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
  time: number,
  options: { readonly isolation?: IsolationLevel; readonly retryMs?: number } = {},
): Promise<KnownOffsets> {
  const { isolation = 'read_uncommitted', retryMs } = options
  const offsets = new Map<string, number>()
  const failures = new Map<string, Error>()
  const unanswered = () => partitions.filter((each) => !offsets.has(partitionKey(each)))
  const fail = (some: readonly TopicPartition[], error: unknown) => {
    for (const key of some.map(partitionKey)) {
      if (!offsets.has(key) && !failures.has(key)) failures.set(key, asOutage(error))
    }
  }
  const ask = async (leader: number, led: readonly TopicPartition[]) => {
    const connection = await connectToLeader(client, leader)
    for (const some of inChunks(led, PARTITIONS_PER_REQUEST)) {
      const questions = some.map(({ topic, partition }) => ({ topic, partition, time }))
      for (const answer of await answersOfLeader(connection, questions, isolation)) {
        if (answer.errorCode === ErrorCode.NONE) offsets.set(partitionKey(answer), answer.offset)
        else fail([answer], errorOfLeader(answer.errorCode))
      }
    }
  }
  const attempt = async () => {
    failures.clear()
    const open = unanswered()
    const topics = open.map(({ topic }) => topic)
    const leaders = await Leaders.of(client, topics)
    const asking = [...Map.groupBy(open, (each) => leaders.idOf(each))].map(([leader, led]) =>
      leader < 0
        ? fail(led, new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, 'there is no leader'))
        : ask(leader, led).catch((error: unknown) => fail(led, error)),
    )
    await Promise.all(asking)
    const [failure] = failures.values()
    if (failure !== undefined) throw failure
  }
  const outage = await orOutage(client, attempt, retryMs)
  if (outage instanceof Error) fail(unanswered(), outage)
  return { offsets, failures }
}

/** Like `listGroups`. Each of the `gaps` is a reason why groups may be missing. */
export async function knownGroups(
  client: KafkaClient,
): Promise<{ readonly groups: GroupListing[]; readonly gaps: string[] }> {
  const { brokers, topics } = await client.withRetries(() => client.metadata([OFFSETS_TOPIC]))
  const leaders = new Set(topics[0]?.partitions.map(({ leaderId }) => leaderId))
  const gaps = leaders.has(-1) ? [`a partition of ${OFFSETS_TOPIC} has no leader`] : []
  const asking = brokers.map(async ({ nodeId }) => {
    const answer = await orOutage(client, () => groupsOfBroker(client, nodeId))
    if (!(answer instanceof Error)) return answer
    gaps.push(`broker ${nodeId} did not list its groups: ${answer.message}`)
    return []
  })
  return { groups: (await Promise.all(asking)).flat().sort(byGroupId), gaps: gaps.sort() }
}
