import { ErrorCode, type OttlaReadKeyResponse } from '#protocol'
import { NetworkError } from '../env/env.ts'
import { noKeyIndexMessage } from '../records/expected-offset.ts'
import { partitionOfKey } from '../records/key-partition.ts'
import type { BrokerConnection } from './broker-connection.ts'
import { BrokerError, errorOfLeader, throwIfError } from './broker-error.ts'
import { ResourceType } from './configs.ts'
import type { KafkaClient } from './kafka-client.ts'
import { connectToLeader, Leaders } from './leaders.ts'
import type { ReceivedRecord } from './received-records.ts'

export interface KeySelection {
  /** The lowest offset to select. */
  readonly fromOffset?: number | undefined
  /** Only records below this offset are selected. */
  readonly beforeOffset?: number | undefined
  /** The latest timestamp to select. */
  readonly asOfMs?: number | undefined
  readonly oldestFirst?: boolean | undefined
  readonly maxRecords: number
}

export interface KeyPage {
  readonly partition: number
  /** The records, with tombstones. `isTransactional` is always false, and `leaderEpoch` -1. */
  readonly records: readonly ReceivedRecord[]
  /**
   * The offset that a conditional append of the key must expect, regardless of the selection. It is
   * -1 if the key has no record or is deleted.
   */
  readonly expectedOffset: number
  /** Selects the next page; undefined after the last. */
  readonly next: KeySelection | undefined
}

const PAGE_BYTES = 1024 * 1024
const MAX_PAGE_RECORDS = 10_000
/**
 * Reads use several connections, since a broker answers the requests of one in order, and a read
 * may wait for a bucket.
 */
const MAX_CONNECTIONS = 8
const KEPT_TOPICS = 1_000
/** After this many connection resets at OttlaReadKey, the broker is taken not to support it. */
const MAX_RESETS = 3

/** Reads records by key from topics with `ottla.key.index`. It closes with its client. */
export class KeyReader {
  readonly #client: KafkaClient
  /** Clients with connections of their own, each with the number of its reads in progress. */
  readonly #forks: { readonly client: KafkaClient; reads: number }[] = []
  readonly #leaders = new Map<string, Leaders>()

  constructor(client: KafkaClient) {
    this.#client = client
  }

  /**
   * Resolves to one page. Rejects like the client: with INVALID_REQUEST if the topic has no index,
   * and with UNSUPPORTED_VERSION if the broker cannot have one.
   */
  async read(topic: string, key: Buffer, selection: KeySelection): Promise<KeyPage> {
    const fork = this.#leastBusy()
    const { client } = fork
    let resets = 0
    const attempt = async () => {
      const leaders = this.#leaders.get(topic) ?? (await Leaders.of(client, [topic]))
      const count = leaders.partitionsOf.get(topic)?.length ?? 1
      const leader = leaders.of({ topic, partition: partitionOfKey(key, 0, key.length, count) })
      const connection = await connectToLeader(client, leader)
      const response = await request(connection, topic, key, selection).catch(async (error) => {
        const isReset = error instanceof NetworkError && error.code === 'ECONNRESET'
        if (!isReset) throw error
        const isOttla = (await hasKeyIndex(client, topic)) ?? ++resets < MAX_RESETS
        throw isOttla ? error : unsupported(connection)
      })
      if (response.errorCode !== ErrorCode.NONE) {
        throw errorOfLeader(response.errorCode, response.errorMessage)
      }
      if (this.#leaders.size >= KEPT_TOPICS) this.#leaders.clear()
      this.#leaders.set(topic, leaders)
      return response
    }
    const failed = (error: unknown) => {
      // The leader may have moved.
      this.#leaders.delete(topic)
      throw error
    }
    fork.reads++
    try {
      return pageOf(topic, key, selection, await client.withRetries(() => attempt().catch(failed)))
    } finally {
      fork.reads--
    }
  }

  /** Yields pages until `maxRecords` are read or none are left. The first page may be empty. */
  async *pages(topic: string, key: Buffer, selection: KeySelection): AsyncGenerator<KeyPage> {
    let left = selection.maxRecords
    for (let next: KeySelection | undefined = selection; next !== undefined && left > 0;) {
      const page: KeyPage = await this.read(topic, key, { ...next, maxRecords: left })
      yield page
      left -= page.records.length
      next = page.next
    }
  }

  #leastBusy() {
    const [least] = this.#forks.toSorted((one, other) => one.reads - other.reads)
    if (least && (least.reads === 0 || this.#forks.length === MAX_CONNECTIONS)) return least
    const fork = { client: this.#client.fork(), reads: 0 }
    this.#forks.push(fork)
    return fork
  }
}

/**
 * Rejects with INVALID_REQUEST if the topic has no key index, without which an expected offset
 * protects nothing. Resolves if the user may not see the topic's configs.
 */
export async function requireKeyIndex(client: KafkaClient, topic: string): Promise<void> {
  if ((await client.withRetries(() => hasKeyIndex(client, topic))) !== false) return
  throw new BrokerError(ErrorCode.INVALID_REQUEST, noKeyIndexMessage(topic))
}

/** Resolves to undefined if the user may not see the topic's configs. */
async function hasKeyIndex(client: KafkaClient, topic: string): Promise<boolean | undefined> {
  const name = 'ottla.key.index'
  const resource = { resourceType: ResourceType.topic, resourceName: topic }
  const { results } = await client.send('DescribeConfigs', {
    resources: [{ configurationKeys: [name], ...resource }],
  })
  const [result] = results
  if (result === undefined || result.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    return undefined
  }
  if (result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    throw new BrokerError(result.errorCode, `there is no topic ${topic}`)
  }
  throwIfError(result)
  return result.configs.some((each) => each.name === name && each.value === 'true')
}

/**
 * Returns the error for a broker without OttlaReadKey. The API is not advertised, so the only sign
 * is that the broker closes the connection.
 */
function unsupported({ endpoint: { host, port } }: BrokerConnection): BrokerError {
  const reason = `the broker at ${host}:${port} cannot read by key: it is not Ottla, or a release without ottla.key.index`
  return new BrokerError(ErrorCode.UNSUPPORTED_VERSION, reason)
}

function request(connection: BrokerConnection, topic: string, key: Buffer, given: KeySelection) {
  const { fromOffset = -1, beforeOffset = -1, asOfMs = -1, oldestFirst = false } = given
  return connection.requestIn(0, 'OttlaReadKey', {
    topic,
    key,
    maxRecords: Math.min(given.maxRecords, MAX_PAGE_RECORDS),
    maxBytes: PAGE_BYTES,
    fromOffset,
    beforeOffset,
    asOfMs,
    oldestFirst,
  })
}

function pageOf(
  topic: string,
  key: Buffer,
  selection: KeySelection,
  { partition, records, expectedOffset, hasMore }: OttlaReadKeyResponse,
): KeyPage {
  const last = hasMore ? records.at(-1)?.offset : undefined
  const past = (offset: number) =>
    selection.oldestFirst ? { fromOffset: offset + 1 } : { beforeOffset: offset }
  return {
    partition,
    expectedOffset,
    next: last === undefined ? undefined : { ...selection, ...past(last) },
    records: records.map(({ offset, timestampMs, isLogAppendTime, value, headers }) => ({
      topic,
      partition,
      offset,
      timestampMs,
      isLogAppendTime,
      isTransactional: false,
      leaderEpoch: -1,
      key,
      value,
      headers: headers.map((header) => ({ key: header.key.toString(), value: header.value })),
    })),
  }
}
