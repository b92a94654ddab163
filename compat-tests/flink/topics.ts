import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../src/client/offsets.ts'
import { Producer } from '../../src/client/producer.ts'
import { Reader } from '../../src/client/reader.ts'
import { createTopic } from '../../src/client/topics.ts'
import { clusterClient } from '../../test/cluster-client.ts'

export interface TextRecord {
  readonly topic: string
  readonly partition: number
  readonly value: string | null
  readonly key?: string
  readonly timestampMs?: number
}

/** Long enough for nodes that are killed one after the other on a busy machine. */
const PATIENCE_MS = 120_000

/** Fills and reads the topics of a cluster. */
export class Topics {
  readonly #client: KafkaClient
  readonly #producer: Producer

  static async of(servers: string): Promise<Topics> {
    return new Topics(await clusterClient(servers, { timeoutMs: PATIENCE_MS }))
  }

  constructor(client: KafkaClient) {
    this.#client = client
    this.#producer = new Producer(client)
  }

  create(name: string, partitionCount = 1, configs: Record<string, string> = {}): Promise<void> {
    const kept = new Map(Object.entries({ 'retention.ms': '-1', ...configs }))
    return createTopic(this.#client, { name, partitionCount, configs: kept })
  }

  /** Each record is stored once, and in order. */
  async send(records: Iterable<TextRecord>): Promise<void> {
    const bytes = (text?: string | null) => (typeof text === 'string' ? Buffer.from(text) : null)
    let failure: unknown
    for (const { key, value, ...rest } of records) {
      const { delivery } = await this.#producer.send({
        key: bytes(key),
        value: bytes(value),
        ...rest,
      })
      delivery.catch((error) => {
        failure = error
      })
    }
    await this.#producer.flush()
    if (failure !== undefined) throw failure
  }

  /** Returns the committed records of a topic with one partition. */
  async records(topic: string): Promise<{ key: string | null; value: string | null }[]> {
    const [place, isolation] = [{ topic, partition: 0 }, 'read_committed' as const]
    const [end] = await listOffsets(
      this.#client,
      [{ time: OffsetTime.latest, ...place }],
      isolation,
    )
    const endOffset = end?.offset ?? 0
    const reader = new Reader(this.#client, { isolation, reset: 'earliest', maxWaitMs: 0 })
    reader.assign([{ offset: 0, endOffset, ...place }])
    const records = []
    while (endOffset > 0 && !reader.isAtEnd) {
      for (const { key, value } of await reader.next(1_000)) {
        records.push({ key: key?.toString() ?? null, value: value?.toString() ?? null })
      }
    }
    return records
  }

  close(): void {
    this.#client.close()
  }
}
