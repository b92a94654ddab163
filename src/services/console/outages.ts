// Views of a cluster that is partly down. The metadata alone does not show an outage: it changes
// some seconds after a failure, and not at all without a quorum.
import type { KafkaClient } from '../../client/kafka-client.ts'
import { OffsetTime } from '../../client/offsets.ts'
import { asOutage, knownOffsets } from '../../client/partial-reads.ts'
import type { LedPartition } from '../../client/partition-sizes.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { within } from '../../env/pause.ts'
import { HttpError } from '../../http/http-error.ts'
import { ifAnswered } from '../refusals.ts'

/** A broker that takes longer for a small request counts as silent. */
export const ANSWER_MS = 2_000
/** How long a view waits during an outage. The client's own retries take ten seconds or more. */
const PATIENCE_MS = 3_000
/** The time for retries, in which a new leader can open its partition. */
const RETRY_MS = 1_000

/** Probes have their own connections, on which no slow request is ahead of them. */
const probes = new WeakMap<KafkaClient, KafkaClient>()
const checks = new WeakMap<KafkaClient, Promise<string | undefined>>()

function probeOf(client: KafkaClient): KafkaClient {
  return probes.getOrInsertComputed(client, () => client.fork())
}

/** Returns the ids of the brokers that the metadata lists, and that do not answer. */
export async function silentBrokers(client: KafkaClient): Promise<number[]> {
  const probe = probeOf(client)
  const asking = (await probe.nodes()).map(async ({ id }) => {
    const request = { topics: [], allowAutoTopicCreation: false }
    const answer = probe.sendToBroker(id, 'Metadata', request).catch(asOutage)
    const result = await within(client.world.clock, ANSWER_MS, answer, () => undefined)
    return result === undefined || result instanceof Error ? [id] : []
  })
  return (await Promise.all(asking)).flat()
}

/**
 * Settles as `work` does, but rejects with `HttpError` if it takes long while a part of the cluster
 * is down. A cluster that is only large or busy gets its time.
 */
export function promptly<Value>(client: KafkaClient, work: Promise<Value>): Promise<Value> {
  const giveUp = async () => {
    const check = () => outageOf(client).finally(() => checks.delete(client))
    const outage = await checks.getOrInsertComputed(client, check)
    if (outage === undefined) return promptly(client, work)
    throw new HttpError(503, `no answer has come within ${PATIENCE_MS / 1_000} s, and ${outage}`)
  }
  return within(client.world.clock, PATIENCE_MS, work, () => Promise.race([work, giveUp()]))
}

async function outageOf(client: KafkaClient): Promise<string | undefined> {
  const [silent] = await silentBrokers(client)
  if (silent !== undefined) return `broker ${silent} does not answer`
  const { topics } = await probeOf(client).metadata(undefined)
  const partitions = topics.flatMap((topic) => topic.partitions)
  if (partitions.some(({ leaderId }) => leaderId < 0)) return 'a partition has no leader'
  const isOffline = partitions.some(({ offlineReplicas }) => offlineReplicas.length > 0)
  return isOffline ? 'a replica is offline' : undefined
}

/** Resolves to undefined if a broker refuses, or is down. It suits figures that may be unknown. */
export function ifKnown<Value>(
  client: KafkaClient,
  work: Promise<Value>,
): Promise<Value | undefined> {
  return ifAnswered(promptly(client, work)).catch(ignoreOutage)
}

function ignoreOutage(error: unknown): undefined {
  if (!(error instanceof HttpError && error.status === 503)) asOutage(error)
}

/** Returns the first and the next offset of the partitions whose leaders tell both. */
export async function knownBorders(client: KafkaClient, partitions: readonly LedPartition[]) {
  const borders = new Map<string, { readonly startOffset: number; readonly endOffset: number }>()
  const asking = [...Map.groupBy(partitions, ({ leader }) => leader)].map(async ([leader, led]) => {
    if (leader < 0) return
    const at = (time: number) => knownOffsets(client, led, time, { retryMs: RETRY_MS })
    const both = Promise.all([at(OffsetTime.earliest), at(OffsetTime.latest)])
    const [starts, ends] = (await promptly(client, both).catch(ignoreOutage)) ?? []
    for (const key of led.map(partitionKey)) {
      const [startOffset, endOffset] = [starts?.offsets.get(key), ends?.offsets.get(key)]
      if (startOffset === undefined || endOffset === undefined) continue
      borders.set(key, { startOffset, endOffset })
    }
  })
  await Promise.all(asking)
  return borders
}
