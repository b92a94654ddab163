import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { Reader } from '../../../../client/reader.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { partitionKey } from '../../../../client/topic-partition.ts'
import { MIB } from '../../../../config/keys/row.ts'
import type { Origin } from '../../data/record.ts'
import { RetriableError } from '../../errors.ts'
import { memoryOf } from './sink-reader.ts'

const MAX_BYTES = 16 * MIB
const READ_MS = 30_000

/** Finds the original bytes of a rejected record, in a cache or else in its topic. */
export class OriginalRecords {
  readonly #client: KafkaClient
  readonly #parts: { readonly records: readonly ReceivedRecord[]; readonly bytes: number }[] = []
  #bytes = 0
  #turn: Promise<unknown> = Promise.resolve()

  constructor(client: KafkaClient) {
    this.#client = client
  }

  /** Caches records of one partition, which must be in order. */
  keep(records: readonly ReceivedRecord[]): void {
    while (this.#bytes > MAX_BYTES) this.#bytes -= this.#parts.shift()?.bytes ?? this.#bytes
    const bytes = memoryOf(records)
    this.#parts.push({ records, bytes })
    this.#bytes += bytes
  }

  /** Searches run one at a time, since a fetch also brings the records that the next ones need. */
  find(origin: Origin): Promise<ReceivedRecord> {
    const found = this.#turn.then(() => this.#kept(origin) ?? this.#read(origin))
    this.#turn = found
    return found
  }

  #kept({ topic, partition, offset }: Origin): ReceivedRecord | undefined {
    const part = this.#parts.findLast(({ records }) => {
      const [first, last] = [records[0], records.at(-1)]
      if (first?.topic !== topic || first.partition !== partition) return false
      return first.offset <= offset && offset <= (last?.offset ?? -1)
    })
    const guess = part?.records[offset - (part.records[0]?.offset ?? 0)]
    return guess?.offset === offset ? guess : part?.records.find((each) => each.offset === offset)
  }

  async #read(origin: Origin): Promise<ReceivedRecord> {
    const options = { reset: 'earliest', maxWaitMs: 0, partBytes: MIB } as const
    const reader = new Reader(this.#client, options)
    reader.assign([origin])
    const records = await reader.next(READ_MS).finally(() => reader.close())
    const [first] = records
    if (first?.offset !== origin.offset) {
      const record = `the bad record at offset ${origin.offset} of ${partitionKey(origin)}`
      throw new RetriableError(`Cannot read ${record} again, for the dead letters`)
    }
    this.keep(records)
    return first
  }
}
