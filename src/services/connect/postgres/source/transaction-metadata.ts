import type { ConnectRecord } from '../../data/record.ts'
import type { Value } from '../../data/schema.ts'
import { nameOf } from './catalog.ts'
import { TRANSACTION_KEY, TRANSACTION_VALUE } from './envelope.ts'
import type { Change, EventCounter, Transaction } from './events.ts'
import { NO_HEADERS } from './header-writer.ts'
import type { PartOfTransaction } from './offset.ts'
import { inOrderOfJava } from './types/collections.ts'

/** Counts the events of each transaction, and puts BEGIN before them and END after them. */
export class TransactionMetadata implements EventCounter {
  readonly #topic: string
  /** The transaction whose BEGIN is sent, and whose END is not. */
  #open: Transaction | undefined
  #counts: Map<string, number>
  #total: number

  constructor(topic: string, sent: PartOfTransaction | undefined) {
    this.#topic = topic
    this.#counts = new Map(Object.entries(sent?.events ?? {}))
    this.#total = [...this.#counts.values()].reduce((sum, count) => sum + count, 0)
  }

  /** The counts of the open transaction, which the offset stores. */
  get sent(): Pick<PartOfTransaction, 'events'> {
    return this.#total === 0 ? {} : { events: Object.fromEntries(this.#counts) }
  }

  /** Continues the transaction of which an earlier task has sent a part. */
  resume(transaction: Transaction): void {
    if (this.#total > 0) this.#open = transaction
  }

  count({ transaction, table, lsn }: Change, records: ConnectRecord[]): Value {
    if (transaction !== this.#open) {
      this.endIfCommitted(records)
      this.#open = transaction
      records.push(this.#recordOf('BEGIN', transaction, transaction.beginLsn, [null, null]))
    }
    const name = nameOf(table.description)
    const count = (this.#counts.get(name) ?? 0) + 1
    this.#counts.set(name, count)
    return [`${transaction.id}:${lsn}`, ++this.#total, count]
  }

  /** Adds END if the open transaction has committed. Call it after counting all changes. */
  endIfCommitted(records: ConnectRecord[]): void {
    const open = this.#open
    if (open?.endLsn === undefined) return
    const counts = [this.#total, inOrderOfJava([...this.#counts])]
    records.push(this.#recordOf('END', open, open.endLsn, counts))
    this.#open = undefined
    this.#counts = new Map()
    this.#total = 0
  }

  #recordOf(
    status: string,
    { id, time }: Transaction,
    lsn: number,
    counts: Value[],
  ): ConnectRecord {
    return {
      topic: this.#topic,
      key: { schema: TRANSACTION_KEY, value: [`${id}:${lsn}`] },
      value: { schema: TRANSACTION_VALUE, value: [status, `${id}:${lsn}`, ...counts, time.ms] },
      headers: NO_HEADERS,
    }
  }
}
