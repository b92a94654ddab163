import { departsFor } from '../../broker/api/departs-for.ts'
import type { Caller } from '../../broker/api/request-context.ts'
import { ACKS_LEADER, ACKS_NONE } from '../../broker/replica/partition.ts'
import { baseSequenceOf, hasHeader, NO_PRODUCER_ID, producerIdOf } from '../../records/batch.ts'
import { clientOf, loseResponse } from './clients.ts'
import { type Call, type Disturber, type Outcome, run, runThen, topicNameOf } from './disturber.ts'
import { canMove, swapLeaders } from './move-leader.ts'
import { NOTES, SPARED } from './notes.ts'

/** A client fails at most twice in this time, because sarama retries only three times. */
const QUIET_MS = 1_500
/** How long a refusal takes. The requests that were sent behind it arrive meanwhile. */
const REFUSAL_MS = 20

/** Loses responses to Produce, and moves the leaders that producers write to. */
export class Producers {
  readonly #disturber: Disturber
  readonly #schedulesOf
  readonly #failuresOf
  readonly #topicOf
  /** Connections that have sent acks=0. Nobody would repeat the records that an event loses. */
  readonly #unacknowledged = new WeakSet<Caller>()
  readonly #refusing = new WeakSet<Caller>()

  constructor(disturber: Disturber) {
    this.#disturber = disturber
    this.#schedulesOf = disturber.memory('pairs of a producer and a topic', () => ({
      loss: disturber.schedule('lost-produce-response'),
      move: disturber.schedule('leader-move'),
    }))
    this.#failuresOf = disturber.memory('producers', () => [-Infinity, -Infinity])
    this.#topicOf = disturber.memory('topics', () => ({ hasAcksNone: false, hasAcksLeader: false }))
  }

  produce(call: Call<'Produce'>): Outcome<'Produce'> {
    const { context, request } = call
    const { caller, clientId, broker } = context
    const batches = request.topicData.flatMap(({ name, topicId, partitionData }) =>
      partitionData.map(({ index, records }) => ({
        topic: topicNameOf(context, name, topicId),
        index,
        sequence: records !== null && hasHeader(records) ? sequenceOf(records) : -1,
      })),
    )
    if (request.acks === ACKS_NONE) {
      this.#unacknowledged.add(caller)
      for (const { topic } of batches) this.#topicOf(topic).hasAcksNone = true
    }
    if (request.acks === ACKS_LEADER) {
      for (const { topic } of batches) this.#topicOf(topic).hasAcksLeader = true
    }
    const { aim, log } = this.#disturber
    const first = batches.find(({ topic }) => aim.includes(clientId, topic))
    if (first === undefined) return this.#refusing.has(caller) ? this.#refuse(call) : run(call)
    const spare = (reason: string) => {
      if (this.#disturber.isOn('lost-produce-response')) log.spared.add('client', clientId, reason)
    }
    if (this.#unacknowledged.has(caller)) {
      spare(SPARED.acksZero)
      return run(call)
    }
    // librdkafka hangs if it aborts a transaction while a batch waits for its retry.
    if (request.transactionalId !== null && ['other', 'kafka-python'].includes(clientOf(context))) {
      spare(SPARED.transactionalRecords)
      return run(call)
    }
    if (this.#refusing.has(caller)) return this.#refuse(call)
    const { topic, index } = first
    if (!broker.replicas.find(topic, false, index)?.isLeader) return run(call)
    const { loss, move } = this.#schedulesOf(`${topic} ${clientId}`)
    const [isLossDue, isMoveDue] = [loss.isDue(), move.isDue()]
    const isIdempotent = first.sequence >= 0
    const isOfKafkajs = clientOf(context) === 'kafkajs'
    if (isOfKafkajs && isIdempotent) spare(SPARED.idempotentKafkajs)
    // An idempotent kafkajs gives the sequence numbers of a failed request to the next `send`,
    // whose records then pass for duplicates. franz-go pauses for seconds if its first batch fails.
    const isSpared = isOfKafkajs
      ? isIdempotent
      : first.sequence === 0 && clientOf(context) === 'franz-go'
    if (isLossDue && !isSpared && this.#mayFail(clientId)) {
      loss.hit()
      if (!isIdempotent) log.note(NOTES.repeatedBatch)
      return loseResponse(
        this.#disturber,
        call,
        { topic },
        `records were stored in ${topic}-${index}`,
      )
    }
    if (!isMoveDue) return run(call)
    // A real move concerns all clients of the topic.
    const isReal = canMove(broker, topic, index) && aim.includes(topic)
    // A partition that does not know a producer yet would accept the batch behind a refused one.
    // kafkajs repeats only a part of a `send` that went to several nodes. franz-go pauses for five
    // seconds unless it is told a new leader.
    const isUnsafe = isReal
      ? this.#topicOf(topic).hasAcksNone
      : batches.some(({ sequence }) => sequence === 0) ||
        clientOf(context) === 'franz-go' ||
        (isOfKafkajs && broker.metadata.current.brokers.size > 1)
    if (isUnsafe || !this.#mayFail(clientId)) return run(call)
    move.hit()
    return isReal ? this.#moveAfter(call, topic, index) : this.#feignMove(call, first)
  }

  /** Reports whether the client has retries to spare, and if so counts a failure. */
  #mayFail(clientId: string | null): boolean {
    const failuresMs = this.#failuresOf(clientId)
    const nowMs = this.#disturber.clock.monotonicMs()
    if (nowMs - failuresMs[0]! < QUIET_MS) return false
    failuresMs.push(nowMs)
    failuresMs.shift()
    return true
  }

  #moveAfter(call: Call<'Produce'>, topic: string, index: number): Outcome<'Produce'> {
    const { context } = call
    return runThen(call, async (response) => {
      const next = await swapLeaders(context.broker, topic, index)
      if (next === undefined) return response
      this.#disturber.log.record(
        'leader-move',
        context,
        { topic },
        `node ${next} took over ${topic}-${index}`,
      )
      if (this.#topicOf(topic).hasAcksLeader) this.#disturber.log.note(NOTES.lossWithAcksOne)
      const isUnshielded = !departsFor(context, 'kafkajs follows moves')
      if (isUnshielded && clientOf(context) === 'kafkajs')
        this.#disturber.log.note(NOTES.partialRetryOfKafkajs)
      return response
    })
  }

  /** Answers as a former leader does. Without sequence numbers, later requests must fail too. */
  async #feignMove(
    call: Call<'Produce'>,
    first: { topic: string; index: number; sequence: number },
  ) {
    const { context } = call
    const text = `Produce to ${first.topic}-${first.index} got NOT_LEADER_OR_FOLLOWER`
    this.#disturber.log.record('leader-move', context, { topic: first.topic }, text)
    if (first.sequence < 0) {
      this.#refusing.add(context.caller)
      await this.#disturber.pause(context, REFUSAL_MS)
      this.#refusing.delete(context.caller)
    }
    return this.#refuse(call)
  }

  #refuse(call: Call<'Produce'>): Outcome<'Produce'> {
    return this.#disturber.apply({ error: 'NOT_LEADER_OR_FOLLOWER' }, call)
  }
}

/** Returns the first sequence number of a batch, or -1 if its producer is not idempotent. */
function sequenceOf(batch: Buffer): number {
  return producerIdOf(batch, 0) === NO_PRODUCER_ID ? -1 : baseSequenceOf(batch, 0)
}
