import { type ApiName, KafkaError } from '#protocol'
import { departsFor } from '../../broker/api/departs-for.ts'
import type { BrokerContext } from '../../broker/api/request-context.ts'
import { orKafkaError } from '../../broker/api/responses.ts'
import { coordinatorPartition } from '../../broker/coordinator/java-hash.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../config/internal-topics.ts'
import type { Place } from './chaos-log.ts'
import { clientOf, loseResponse } from './clients.ts'
import { type Call, type Disturber, run } from './disturber.ts'
import { moveLeader } from './move-leader.ts'
import { NOTES, SPARED } from './notes.ts'

/** Moves the coordinators of groups and transactions, and loses responses to EndTxn. */
export class Coordinators {
  readonly #disturber: Disturber
  readonly #schedulesOf

  constructor(disturber: Disturber) {
    this.#disturber = disturber
    this.#schedulesOf = disturber.memory('transactional ids', () => ({
      loss: disturber.schedule('lost-commit-response'),
      move: disturber.schedule('coordinator-move', 1),
    }))
  }

  /**
   * Answers a request as a former coordinator. The group really moves only if nobody else would be
   * affected: a member that says goodbye to the wrong node stays until its session times out.
   */
  async moveOfGroup<Name extends ApiName>(call: Call<Name>, groupId: string) {
    const subject = `group ${groupId}`
    const senders = call.api === 'JoinGroup' ? 0 : 1
    const isAlone = await hasCoordinatorAlone(call.context.broker, groupId, senders)
    if (isAlone && (await this.#move(call, OFFSETS_TOPIC, groupId, subject))) return run(call)
    return this.#feignMove(call, { group: groupId }, subject)
  }

  async endTransaction(call: Call<'EndTxn'>) {
    const { context, request } = call
    if (!this.#disturber.aim.includes(context.clientId)) return run(call)
    const subject = `transactional id ${request.transactionalId}`
    const { loss, move } = this.#schedulesOf(request.transactionalId)
    const [isLossDue, isMoveDue] = [loss.isDue(), move.isDue()]
    // kafkajs can neither repeat EndTxn nor abort after it. Only the broker can follow a move.
    const isOfKafkajs = clientOf(context) === 'kafkajs'
    if (isLossDue && isOfKafkajs)
      this.#disturber.log.spared.add('client', context.clientId, SPARED.transactionOfKafkajs)
    else if (isLossDue) {
      loss.hit()
      return loseResponse(this.#disturber, call, {}, `a transaction of ${subject} ended`)
    }
    if (!isMoveDue) return run(call)
    move.hit()
    const hasMoved = await this.#move(call, TRANSACTIONS_TOPIC, request.transactionalId, subject)
    const isUnshielded = !departsFor(context, 'kafkajs follows moves')
    if (hasMoved && isOfKafkajs && isUnshielded)
      this.#disturber.log.note(NOTES.transactionOfKafkajs)
    return hasMoved || isOfKafkajs ? run(call) : this.#feignMove(call, {}, subject)
  }

  async #move(
    { context }: Pick<Call<ApiName>, 'context'>,
    topic: string,
    key: string,
    subject: string,
  ) {
    const next = await moveLeader(context.broker, topic, partitionOf(context.broker, topic, key))
    if (next === undefined) return false
    const place = topic === OFFSETS_TOPIC ? { group: key } : {}
    this.#disturber.log.record(
      'coordinator-move',
      context,
      place,
      `node ${next} took over ${subject}`,
    )
    return true
  }

  #feignMove<Name extends ApiName>(call: Call<Name>, place: Place, subject: string) {
    const text = `${call.api} of ${subject} got NOT_COORDINATOR`
    this.#disturber.log.record('coordinator-move', call.context, place, text)
    return this.#disturber.apply({ error: 'NOT_COORDINATOR' }, call)
  }
}

function partitionOf({ metadata }: BrokerContext, topic: string, key: string): number {
  return coordinatorPartition(key, metadata.current.topicsByName.get(topic)?.partitions.length ?? 1)
}

/**
 * Reports whether the group is settled with at most `members`, and no other in its partition has
 * any. In a rebalance, the next coordinator would wait for members that have left.
 */
async function hasCoordinatorAlone(
  broker: BrokerContext,
  groupId: string,
  members: number,
): Promise<boolean> {
  const { groups } = broker
  const found = await orKafkaError(
    Promise.all([groups.list(), groups.describe(groupId), groups.describeConsumer(groupId)]),
  )
  if (found instanceof KafkaError) return false
  const [listed, classic, consumer] = found
  const own = partitionOf(broker, OFFSETS_TOPIC, groupId)
  const isShared = listed.some(
    (other) =>
      other.groupId !== groupId &&
      other.state !== 'Empty' &&
      partitionOf(broker, OFFSETS_TOPIC, other.groupId) === own,
  )
  const { state = 'Empty', members: { length } = [] } = classic ?? consumer ?? {}
  return !isShared && ['Empty', 'Stable'].includes(state) && length <= members
}
