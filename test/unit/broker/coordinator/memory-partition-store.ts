import { ErrorCode, KafkaError } from '#protocol'
import type {
  PartitionStore,
  StoredRecord,
  TransactionalProducer,
  TransactionMarker,
  VisitRecord,
} from '../../../../src/broker/coordinator/partition-store.ts'
import type { Clock } from '../../../../src/env/env.ts'

interface RecordEntry {
  readonly record: StoredRecord
  readonly timestampMs: number
  readonly producer?: TransactionalProducer
}

type Entry = RecordEntry | { readonly marker: TransactionMarker }

interface Held {
  readonly partition: number
  readonly settle: (error: KafkaError | undefined) => void
}

/** Partitions in memory. Appends are committed at once, or when the test says so. */
export class MemoryPartitionStore implements PartitionStore {
  /** While true, appends wait for `commit` or `fail`. */
  holding = false
  /** While true, loads wait for `releaseLoads`. */
  holdingLoads = false
  /** While true, this broker cannot be sure that it is still the leader. */
  isCutOff = false
  /** While true, appends fail with NOT_ENOUGH_REPLICAS. */
  lacksReplicas = false
  /** Error codes for the next appends, which store nothing. */
  readonly failures: ErrorCode[] = []
  readonly loadFailures: ErrorCode[] = []
  /** Batches in the order of their appends. */
  readonly batches: { partition: number; records: readonly StoredRecord[] }[] = []
  loads = 0
  readonly #clock: Clock
  readonly #logs = new Map<number, Entry[]>()
  readonly #epochs = new Map<number, number>()
  #held: Held[] = []
  #heldLoads: (() => void)[] = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Makes another broker the leader since `epoch`. The log stays. */
  moveTo(partition: number, epoch: number): void {
    this.#epochs.set(partition, epoch)
  }

  leads(partition: number, leaderEpoch: number): boolean {
    return !this.isCutOff && this.#fenced(partition, leaderEpoch) === undefined
  }

  hasEnoughReplicas(): boolean {
    return !this.lacksReplicas
  }

  append(partition: number, leaderEpoch: number, records: readonly StoredRecord[]): Promise<void> {
    const lack = this.lacksReplicas ? ErrorCode.NOT_ENOUGH_REPLICAS : undefined
    const failure = this.failures.shift() ?? this.#fenced(partition, leaderEpoch) ?? lack
    if (failure !== undefined) return Promise.reject(new KafkaError(failure))
    this.#store(partition, records, {})
    return this.#committed(partition)
  }

  appendTransactional(
    partition: number,
    leaderEpoch: number,
    producer: TransactionalProducer,
    records: readonly StoredRecord[],
  ): Promise<void> {
    this.#requireAccepted(partition, leaderEpoch)
    this.#store(partition, records, { producer })
    return this.#committed(partition)
  }

  appendMarker(partition: number, leaderEpoch: number, marker: TransactionMarker): Promise<void> {
    this.#requireAccepted(partition, leaderEpoch)
    this.#log(partition).push({ marker })
    return this.#committed(partition)
  }

  #requireAccepted(partition: number, leaderEpoch: number): void {
    const refusal = this.#fenced(partition, leaderEpoch)
    if (refusal !== undefined) throw new KafkaError(refusal)
  }

  #store(
    partition: number,
    records: readonly StoredRecord[],
    by: { readonly producer?: TransactionalProducer },
  ): void {
    const timestampMs = this.#clock.now()
    this.batches.push({ partition, records })
    for (const record of records) this.#log(partition).push({ record, timestampMs, ...by })
  }

  #committed(partition: number): Promise<void> {
    if (!this.holding) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const settle = (error: KafkaError | undefined) =>
        error === undefined ? resolve() : reject(error)
      this.#held.push({ partition, settle })
    })
  }

  async load(
    partition: number,
    leaderEpoch: number,
    visit: VisitRecord,
    visitMarker: (marker: TransactionMarker) => void,
  ): Promise<void> {
    this.loads++
    if (this.holdingLoads) await new Promise<void>((resolve) => this.#heldLoads.push(resolve))
    const failure = this.loadFailures.shift() ?? this.#fenced(partition, leaderEpoch)
    if (failure !== undefined) throw new KafkaError(failure)
    for (const entry of [...this.#log(partition)]) {
      if ('marker' in entry) visitMarker(entry.marker)
      else visit(entry.record, entry.timestampMs, entry.producer)
    }
  }

  /** Commits the oldest `count` waiting appends. */
  commit(count = Number.POSITIVE_INFINITY): void {
    for (const held of this.#held.splice(0, count)) held.settle(undefined)
  }

  /** Commits the latest waiting append before all others. */
  commitNewest(): void {
    this.#held.pop()?.settle(undefined)
  }

  /**
   * Fails all waiting appends. Their records stay in the log, since they may have been replicated.
   */
  fail(code: ErrorCode): void {
    for (const held of this.#held.splice(0)) held.settle(new KafkaError(code))
  }

  releaseLoads(): void {
    this.holdingLoads = false
    for (const release of this.#heldLoads.splice(0)) release()
  }

  records(partition: number): StoredRecord[] {
    return this.#log(partition).flatMap((entry) => ('marker' in entry ? [] : [entry.record]))
  }

  /** Keeps only the latest record of each key, as the log cleaner does. */
  compact(partition: number): void {
    const newest = new Map<string, Entry>()
    for (const entry of this.#log(partition)) {
      if ('marker' in entry) throw new Error('transactions are not compacted here')
      const key = entry.record.key.toString('latin1')
      newest.delete(key)
      newest.set(key, entry)
    }
    this.#logs.set(partition, [...newest.values()])
  }

  put(partition: number, record: StoredRecord): void {
    this.#log(partition).push({ record, timestampMs: this.#clock.now() })
  }

  #log(partition: number): Entry[] {
    let log = this.#logs.get(partition)
    if (log === undefined) {
      log = []
      this.#logs.set(partition, log)
    }
    return log
  }

  #fenced(partition: number, leaderEpoch: number): ErrorCode | undefined {
    return leaderEpoch < (this.#epochs.get(partition) ?? 0)
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : undefined
  }
}
