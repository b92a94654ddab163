import { ErrorCode, KafkaError } from '#protocol'
import { keyOfPartition } from '../../base/partition-key.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { orKafkaError } from '../../broker/api/responses.ts'
import type { Partition } from '../../broker/replica/partition.ts'
import { pause } from '../../env/pause.ts'
import { baseOffsetOf, isTransactional, producerIdOf } from '../../records/batch.ts'
import { fetchedBatches, outcomeOf, producedBatches } from './batches.ts'
import type { Library } from './remedies.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  shown,
  type Watches,
} from './rule.ts'

const READ_COMMITTED = 1
/** These libraries read only committed records, unless a program asks for the others. */
const CAREFUL = new Set<Library | undefined>(['kafkajs', 'librdkafka', 'platformatic'])
/** Markers are written after the response to EndTxn. They are awaited this often and this long. */
const MARKER_LOOKS = 100
const MARKER_LOOK_MS = 10

interface Producer {
  readonly timeoutMs: number
  readonly producerId: number
  /** Counts the requests that end a transaction, so that a late response opens none. */
  endCount: number
  open?:
    | (Pick<Observation, 'clientId' | 'topic' | 'group' | 'atMs'> & { sinceMs: number })
    | undefined
}

/** A batch that a consumer was sent while its transaction was open. */
interface EarlyRead {
  readonly clientId: string | null
  readonly replica: Partition
  readonly producerId: number
  readonly offset: number
}

/** Finds transactions that stay open, and consumers that are sent records of aborted ones. */
export class TransactionRule implements Rule {
  readonly #host: RuleHost
  readonly #producers: LimitedMap<Producer>
  readonly #earlyReads: LimitedMap<EarlyRead>

  constructor(host: RuleHost) {
    this.#host = host
    this.#producers = new LimitedMap(host, 'transactional ids')
    this.#earlyReads = new LimitedMap(host, 'open transactions that were read')
  }

  readonly inside: Watches = {
    InitProducerId: (_, { transactionalId: id, transactionTimeoutMs: timeoutMs }, onResponse) => {
      if (id === null) return
      onResponse((response) => {
        if (response?.errorCode !== ErrorCode.NONE) return
        this.#end(id, 'successor')
        this.#producers.delete(id)
        const { producerId = -1 } = response
        this.#producers.obtain(id, () => ({ timeoutMs, producerId, endCount: 0 }))
        this.#host.inBackground(this.settle())
      })
    },
    Produce: (context, request, onResponse) => {
      if (request.transactionalId === null) return
      const batches = producedBatches(context, request).filter(({ batch }) =>
        isTransactional(batch, 0),
      )
      const opened = this.#opening(context, request.transactionalId)
      onResponse((response) => {
        const stored = batches.find((each) => outcomeOf(response, each) === ErrorCode.NONE)
        if (stored !== undefined) opened({ topic: stored.topic.name })
      })
    },
    TxnOffsetCommit: (context, { transactionalId, groupId }, onResponse) => {
      const opened = this.#opening(context, transactionalId)
      onResponse((response) => {
        const partitions = response?.topics.flatMap((topic) => topic.partitions) ?? []
        if (partitions.some(({ errorCode }) => !errorCode)) opened({ group: groupId })
      })
    },
    EndTxn: (_, { transactionalId }, onResponse) => {
      this.#end(transactionalId, 'producer')
      if (this.#earlyReads.size > 0) onResponse(() => this.#host.inBackground(this.settle()))
    },
  }

  readonly outside: Watches = {
    Fetch: (context, { isolationLevel }, onResponse) => {
      if (isolationLevel === READ_COMMITTED) return
      onResponse((response) => {
        for (const { topic, partition, bytes, positions } of fetchedBatches(context, response)) {
          const batches = positions
            .filter((at) => isTransactional(bytes, at))
            .map((at) => ({ producerId: producerIdOf(bytes, at), offset: baseOffsetOf(bytes, at) }))
          const replica = context.broker.replicas.find(topic.topicId, true, partition)
          if (batches.length === 0 || replica === undefined) continue
          this.#host.inBackground(this.#judgeRead(context.clientId, replica, batches))
        }
      })
    },
  }

  /** Returns the function to call once the request has written something in the transaction. */
  #opening({ clientId }: RequestContext, id: string) {
    const producer = this.#producers.get(id)
    const [endCount, sinceMs] = [producer?.endCount, this.#host.clock.monotonicMs()]
    return (where: { topic: string } | { group: string }) => {
      if (producer === undefined || producer.endCount !== endCount) return
      producer.open ??= { clientId, sinceMs, atMs: this.#host.clock.now(), ...where }
    }
  }

  /** A producer that has a successor may have been killed, which is no fault of its own. */
  #end(id: string, by: 'producer' | 'successor'): void {
    const producer = this.#producers.get(id)
    if (producer === undefined) return
    const { open, timeoutMs } = producer
    producer.endCount++
    producer.open = undefined
    if (open === undefined || this.#host.clock.monotonicMs() - open.sinceMs <= timeoutMs) return
    if (!this.#host.seesAll()) return
    const what = `A transaction of ${shown(id)} took longer than its timeout of ${timeoutMs} ms.`
    this.#host.found({ kind: 'open-transaction', what, isAdvice: by === 'successor', ...open })
  }

  /** Reports the batches if one is aborted, and remembers those whose transaction is open. */
  async #judgeRead(
    clientId: string | null,
    replica: Partition,
    batches: readonly Pick<EarlyRead, 'producerId' | 'offset'>[],
  ): Promise<void> {
    const { log, topic, topicId, index } = replica
    const starts = new Map(
      log.producers().map((each) => [each.producerId, each.transactionStartOffset]),
    )
    for (const { producerId, offset } of batches) {
      if (replica.closed) return
      const start = starts.get(producerId) ?? -1
      if (start >= 0 && start <= offset) {
        const key = `${keyOfPartition(topicId, index)} ${start} ${clientId}`
        this.#earlyReads.obtain(key, () => ({ clientId, replica, producerId, offset }))
        continue
      }
      const reading = async () => log.abortedTransactions(offset, offset + 1)
      const aborted = await orKafkaError(reading())
      // The topic has been deleted meanwhile.
      if (aborted instanceof KafkaError) return
      if (!aborted.some((each) => each.producerId === producerId)) continue
      const what = `It was sent the record at offset ${offset} of partition ${index}, whose transaction was aborted.`
      const isAdvice = CAREFUL.has(this.#host.libraryOf(clientId))
      this.#host.found({ kind: 'aborted-read', clientId, topic, what, isAdvice })
      return
    }
  }

  /** Judges the reads whose transactions have ended since, and waits for markers that are due. */
  async settle(): Promise<void> {
    for (let look = 0; look < MARKER_LOOKS && this.#earlyReads.size > 0; look++) {
      const reads = [...this.#earlyReads.values()]
      this.#earlyReads.clear()
      await Promise.all(reads.map((read) => this.#judgeRead(read.clientId, read.replica, [read])))
      const ended = [...this.#producers.values()].filter(({ open }) => open === undefined)
      const ids = new Set(ended.map(({ producerId }) => producerId))
      if (![...this.#earlyReads.values()].some(({ producerId }) => ids.has(producerId))) return
      await pause(this.#host.clock, MARKER_LOOK_MS)
    }
  }

  *judge(): Iterable<Observation> {
    if (!this.#host.seesAll()) return
    for (const [id, { open }] of this.#producers) {
      const what = `It neither committed nor aborted a transaction of ${shown(id)}.`
      // A right program that is ended in the middle of its work looks the same.
      if (open !== undefined) yield { kind: 'open-transaction', what, isAdvice: true, ...open }
    }
  }
}
