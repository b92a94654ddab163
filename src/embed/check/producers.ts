import type { ProduceRequest } from '#protocol'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { ACKS_LEADER, ACKS_NONE } from '../../broker/replica/partition.ts'
import { NO_PRODUCER_ID, producerIdOf, recordCountOf } from '../../records/batch.ts'
import { type ProducedBatch, producedBatches } from './batches.ts'
import { withoutCounter } from './names.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  topicOf,
  type Watches,
} from './rule.ts'

/** This many producers with one record each are a finding. */
const MANY_PRODUCERS = 10

/** The producers of one client id and topic that have sent exactly one record. */
interface Series {
  readonly clientId: string | null
  readonly topic: string
  /** When the first of them sent its record. */
  readonly atMs: number
  total: number
  latest: Stretch
  /** The longest of the stretches before `latest`. */
  longest: Stretch
}

/** The part of a series between two signs that another test has begun. */
interface Stretch {
  readonly test: number
  count: number
}

/**
 * Judges the settings of producers, and finds programs that make a producer for each record. Tests
 * that each make one look the same, except for what lies between them: a topic is created or
 * deleted, a new consumer reads, or the test uses the library.
 */
export class ProducerRule implements Rule {
  readonly #host: RuleHost
  readonly #series: LimitedMap<Series>
  /** For each connection that has produced: where it is counted, or null if it no longer is. */
  readonly #counted = new WeakMap<Caller, readonly [Series, Stretch] | null>()
  readonly #consumers = new WeakSet<Caller>()
  #test = 0

  constructor(host: RuleHost) {
    this.#host = host
    this.#series = new LimitedMap(host, 'pairs of producer and topic')
  }

  readonly outside: Watches = {
    Produce: (context, request, onResponse) => {
      const batches = producedBatches(context, request)
      this.#judgeSettings(context, request, batches)
      this.#count(context, batches)
      // A producer that loses its connection comes back on another, and is no new one.
      if (request.acks === ACKS_NONE || !this.#counted.get(context.caller)) return
      onResponse((response) => response ?? this.#uncount(context.caller))
    },
    Fetch: ({ caller }) => {
      if (!this.#consumers.has(caller)) this.noteNewTest()
      this.#consumers.add(caller)
    },
    CreateTopics: ({ clientId }, { topics }) => {
      this.noteNewTest()
      for (const { name: topic, replicationFactor } of topics) {
        if (replicationFactor !== 1) continue
        const what = 'It asked for a topic with one replica.'
        this.#host.found({ kind: 'single-replica', isAdvice: true, clientId, topic, what })
      }
    },
    DeleteTopics: () => this.noteNewTest(),
  }

  /** A number that changes with each sign that another test has begun. */
  get test(): number {
    return this.#test
  }

  noteNewTest(): void {
    this.#test++
  }

  #judgeSettings(
    { clientId, broker }: RequestContext,
    { acks, topicData }: ProduceRequest,
    [first]: readonly ProducedBatch[],
  ): void {
    const isPlain = first !== undefined && producerIdOf(first.batch, 0) === NO_PRODUCER_ID
    // kafkajs lets overlapping sends wait for each other, so the broker cannot see them.
    if (first !== undefined && !isPlain && this.#host.libraryOf(clientId) === 'kafkajs') {
      const what = 'It is an idempotent producer of kafkajs, whose responses chaos never loses.'
      this.#host.found({ kind: 'unsafe-idempotence', clientId, what, isAdvice: true })
    }
    if (acks !== ACKS_NONE && acks !== ACKS_LEADER && !isPlain) return
    const kind = acks === ACKS_NONE ? 'acks-zero' : acks === ACKS_LEADER ? 'acks-one' : undefined
    const what = kind ? `It produced with acks=${acks}.` : 'It produced without idempotence.'
    for (const { name, topicId } of topicData) {
      // Advice is given once for each client, however many topics it has.
      const isAdvice = kind !== 'acks-zero'
      const topic = isAdvice ? undefined : (topicOf(broker, name, topicId)?.name ?? name)
      this.#host.found({ kind: kind ?? 'no-idempotence', clientId, topic, what, isAdvice })
    }
  }

  #count({ caller, clientId }: RequestContext, [first, second]: readonly ProducedBatch[]): void {
    if (first === undefined) return
    if (this.#counted.has(caller) || second !== undefined || recordCountOf(first.batch, 0) > 1) {
      this.#uncount(caller)
      return
    }
    const [topic, fresh] = [first.topic.name, { test: this.#test, count: 0 }]
    const atMs = this.#host.clock.now()
    const make = () => ({ clientId, topic, atMs, total: 0, latest: fresh, longest: fresh })
    const series = this.#series.obtain(`${topic} ${withoutCounter(clientId)}`, make)
    if (series === undefined) return
    if (series.latest.test !== this.#test) {
      if (series.latest.count > series.longest.count) series.longest = series.latest
      series.latest = fresh
    }
    series.total++
    series.latest.count++
    this.#counted.set(caller, [series, series.latest])
  }

  #uncount(caller: Caller): void {
    const counted = this.#counted.get(caller)
    this.#counted.set(caller, null)
    if (!counted) return
    counted[0].total--
    counted[1].count--
  }

  *judge(): Iterable<Observation> {
    for (const { clientId, topic, atMs, total, latest, longest } of this.#series.values()) {
      if (total < MANY_PRODUCERS) continue
      const inOneTest = Math.max(latest.count, longest.count)
      const what =
        inOneTest < MANY_PRODUCERS
          ? `${total} producers sent one record each. That is right if each belongs to another test.`
          : `${inOneTest} producers in a row sent one record each.`
      yield { kind: 'producer-per-record', clientId, topic, what, atMs, isAdvice: true }
    }
  }
}
