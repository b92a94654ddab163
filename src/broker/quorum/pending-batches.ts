import type { KafkaError, MetadataRecord } from '#protocol'
import type { MetadataListener } from './metadata-log.ts'

/** A batch of the log that is not known to be committed. */
export interface PendingBatch {
  readonly baseOffset: number
  /** The offset after the batch's last record. */
  readonly endOffset: number
  readonly sizeBytes: number
  readonly records: () => readonly MetadataRecord[]
}

interface Waiting {
  readonly endOffset: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/** Batches that are appended but not committed, in order, and the callers that wait for them. */
export class PendingBatches {
  /** The batches, in a set: a start adds the whole log, and `shift` on a long array is slow. */
  readonly #batches = new Set<PendingBatch>()
  #waiting: Waiting[] = []

  add(batch: PendingBatch): void {
    this.#batches.add(batch)
  }

  /** Resolves when everything below `endOffset` is committed and applied. */
  committed(endOffset: number, onCommit?: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const commit = () => {
        onCommit?.()
        resolve()
      }
      this.#waiting.push({ endOffset, resolve: commit, reject })
    })
  }

  /** Applies the batches that are committed, and returns their size in bytes. */
  apply(highWatermark: number, listener: MetadataListener): number {
    let sizeBytes = 0
    for (const next of this.#batches) {
      if (next.endOffset > highWatermark) break
      this.#batches.delete(next)
      sizeBytes += next.sizeBytes
      const records = next.records()
      if (records.length > 0) listener.committed(records, next.baseOffset)
      this.#resolveUpTo(next.endOffset)
    }
    this.#resolveUpTo(highWatermark)
    return sizeBytes
  }

  /**
   * Rejects all callers, since this node can no longer tell what will happen to their batches. The
   * batches stay, because another leader may commit them.
   */
  rejectAll(error: KafkaError): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error)
  }

  recordsFrom(offset: number): MetadataRecord[] {
    return [...this.#batches].flatMap((batch) => (batch.endOffset > offset ? batch.records() : []))
  }

  /** Called when the log has been truncated to `endOffset`. */
  truncate(endOffset: number): void {
    for (const batch of this.#batches) {
      if (batch.endOffset > endOffset) this.#batches.delete(batch)
    }
  }

  #resolveUpTo(offset: number): void {
    while (this.#waiting[0] !== undefined && this.#waiting[0].endOffset <= offset) {
      this.#waiting.shift()?.resolve()
    }
  }
}
