import type { ReceivedRecord } from '../../../../client/received-records.ts'
import type { Position } from '../../../../client/topic-partition.ts'
import type { SinkRecord } from '../../data/record.ts'
import type { SinkDraft, SinkTask } from '../../plugins/task.ts'
import type { Conversion } from './conversion.ts'

/**
 * The most records that wait for a sink with `putFirst`. So few are garbage before the next
 * collection, which would copy those of a whole batch twice.
 */
export const PIECE_RECORDS = 128

/** Gathers a batch in the sink's draft, or else in a list, which some sinks take in pieces. */
export class NextBatch {
  readonly #sink: SinkTask
  readonly #conversion: Conversion
  #draft: SinkDraft | undefined
  readonly #drafted: ReceivedRecord[] = []
  /** The first record that the draft has refused, and all after it. */
  readonly #others: SinkRecord[] = []

  constructor(sink: SinkTask, conversion: Conversion) {
    this.#sink = sink
    this.#conversion = conversion
    this.#draft = sink.draft?.()
  }

  add(raw: ReceivedRecord, record: SinkRecord): void {
    if (this.#draft?.add(record)) {
      this.#drafted.push(raw)
    } else {
      this.#draft = undefined
      this.#others.push(record)
    }
  }

  get hasPiece(): boolean {
    const isFirst = this.#sink.putFirst !== undefined && this.#drafted.length === 0
    return isFirst && this.#others.length >= PIECE_RECORDS
  }

  async putPiece(): Promise<void> {
    await this.#sink.putFirst?.(this.#others.splice(0))
  }

  async put(positions: readonly Position[]): Promise<readonly Position[]> {
    const drafted = () => this.#conversion.decodeAgain(this.#drafted)
    if (this.#draft) return this.#draft.put(positions, drafted)
    return this.#sink.put({ records: (await drafted()).concat(this.#others), positions })
  }
}
