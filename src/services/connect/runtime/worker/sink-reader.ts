import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { IsolationLevel } from '../../../../client/offsets.ts'
import { Reader } from '../../../../client/reader.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { type Position, partitionKey } from '../../../../client/topic-partition.ts'
import { MIB } from '../../../../config/keys/row.ts'
import { pause } from '../../../../env/pause.ts'
import { RESET_OFFSETS, SET_OFFSETS } from '../../../notices/choices.ts'
import { ConnectError } from '../../errors.ts'
import { HOW_TO_MOVE } from './sink-positions.ts'

export interface ReadResult {
  /** Each part has records of one partition. */
  readonly parts: readonly (readonly ReceivedRecord[])[]
  /** The next offsets of the partitions that have advanced, also past aborted records. */
  readonly positions: readonly Position[]
}

/** Thrown if the sink's offset is before the start or beyond the end of its log. */
export class OutOfRange extends ConnectError {}

const NOTHING: ReadResult = { parts: [], positions: [] }
const BATCH_BYTES = 2 * MIB
const FETCH_BYTES = 8 * MIB
const MAX_WAIT_MS = 5_000
/** Estimated memory of a record without its bytes. */
const OVERHEAD_BYTES = 200

/** Reads a sink's records in batches, and fails rather than skip any. It must be closed. */
export class SinkReader {
  readonly #client: KafkaClient
  readonly #isolation: IsolationLevel
  readonly #positions = new Map<string, Position>()
  #reader: Reader | undefined
  #interrupt = () => {}

  constructor(client: KafkaClient, isolation: IsolationLevel) {
    this.#client = client
    this.#isolation = isolation
  }

  /** Adds partitions to those that are read. */
  add(positions: readonly Position[]): void {
    for (const position of positions) this.#positions.set(partitionKey(position), position)
    // The reader is replaced, because its long poll would delay the new partitions.
    this.#reader?.close()
    this.#reader = new Reader(this.#client, {
      isolation: this.#isolation,
      reset: 'earliest',
      maxWaitMs: MAX_WAIT_MS,
      maxBytes: FETCH_BYTES,
      partBytes: BATCH_BYTES / 2,
      takesTurns: true,
      onReset: refuseGap,
    })
    this.#reader.assign([...this.#positions.values()])
  }

  read(timeoutMs: number): Promise<ReadResult> {
    return new Promise((resolve, reject) => {
      this.#interrupt = () => resolve(NOTHING)
      this.#read(timeoutMs).then(resolve, reject)
    })
  }

  hasReached(ends: readonly Position[]): boolean {
    return ends.every((end) => (this.#positions.get(partitionKey(end))?.offset ?? 0) >= end.offset)
  }

  /** A read in progress resolves with nothing. */
  close(): void {
    this.#interrupt()
    this.#reader?.close()
  }

  async #read(timeoutMs: number): Promise<ReadResult> {
    const reader = this.#reader
    if (reader === undefined) {
      await pause(this.#client.world.clock, timeoutMs)
      return NOTHING
    }
    const parts: (readonly ReceivedRecord[])[] = []
    for (let bytes = 0; bytes < BATCH_BYTES;) {
      const records = await reader.next(bytes === 0 ? timeoutMs : 0)
      if (records.length === 0) break
      parts.push(records)
      bytes += memoryOf(records)
    }
    const positions = reader.undelivered.filter(
      (each) => each.offset !== this.#positions.get(partitionKey(each))?.offset,
    )
    for (const position of positions) this.#positions.set(partitionKey(position), position)
    return { parts, positions }
  }
}

export function memoryOf(records: readonly ReceivedRecord[]): number {
  let bytes = 0
  for (const { key, value, headers } of records) {
    bytes += OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) bytes += OVERHEAD_BYTES + (header.value?.length ?? 0)
  }
  return bytes
}

function refuseGap(position: Position, start: number): never {
  const { offset } = position
  const name = partitionKey(position)
  throw new OutOfRange(
    offset < start
      ? `The offsets ${offset} to ${start - 1} of ${name} were deleted before the sink had stored them. To go on at ${start} without them, ${HOW_TO_MOVE}`
      : `The sink is at offset ${offset} of ${name}, beyond the end of that log. To go on elsewhere, ${HOW_TO_MOVE}`,
    { choices: [SET_OFFSETS, RESET_OFFSETS] },
  )
}
