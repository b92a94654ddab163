import { LeaseOutcome } from '#protocol'
import { checkDeadline, shortenText } from '../checks.ts'
import type { Call } from '../methods.ts'
import { invalid, StatusError } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import { type AckId, parseAckId } from './ack-ids.ts'
import type { Settlement } from './backlogs.ts'
import { refuseDetached } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import type { Dispatchers } from './dispatchers.ts'

/** The ack ids that had no effect. They are reported only with exactly-once delivery. */
export interface Refused {
  readonly invalid: readonly string[]
  /** Ack ids for which an earlier message of the ordering key has to be acknowledged first. */
  readonly unordered: readonly string[]
}

const MAX_REQUEST_BYTES = 524_288
/** This many ids fit into the trailers of any gRPC client. Further ones may be left out. */
const SURELY_NAMED_IDS = 70
const NONE: Refused = { invalid: [], unordered: [] }

/** Acknowledge and ModifyAckDeadline, as calls and on streams, for messages of any node. */
export class Acknowledgements {
  readonly #context: DeliveryContext
  readonly #dispatchers: Dispatchers

  constructor(context: DeliveryContext, dispatchers: Dispatchers) {
    this.#context = context
    this.#dispatchers = dispatchers
  }

  /** Serves ModifyAckDeadline if `seconds` is given, and otherwise Acknowledge. */
  async call(name: string, ackIds: readonly string[], call: Call, seconds?: number): Promise<void> {
    const subscription = await this.#dispatchers.find(name, call.user, refuseDetached)
    if (ackIds.length === 0) throw invalid('You have not specified an ack ID in the request.')
    if (ackIds.reduce((sum, { length }) => sum + length + 2, 0) > MAX_REQUEST_BYTES) {
      throw invalid(`Request payload size exceeds the limit: ${MAX_REQUEST_BYTES} bytes.`)
    }
    const refused = await this.settle(subscription, ackIds, seconds)
    if (refused.invalid.length + refused.unordered.length > 0) throw errorOf(refused, ackIds)
  }

  /** Acknowledges, or with `seconds` sets the deadline. Resolves when that is stored. */
  async settle(
    known: StoredSubscription,
    ackIds: readonly string[],
    seconds?: number,
  ): Promise<Refused> {
    const { store, backlogs, counts } = this.#context
    const settlement = settlementOf(seconds)
    const texts = known.isExactlyOnce ? [...new Set(ackIds)] : ackIds
    const ids = texts.map((text) => parseAckId(text) ?? malformed(known, text))
    // The ack ids may be from after a seek of which this node has not heard yet.
    if (ids.some((id) => id && id.backlogId !== known.backlog.id)) await store.catchUp()
    const latest = store.subscriptions.get(known.name)
    const subscription = latest?.id === known.id ? latest : known
    const isOwn = (id: AckId | undefined): id is AckId => id?.backlogId === subscription.backlog.id
    const leases = ids.filter(isOwn)
    const settling = backlogs.settle(subscription, leases, settlement)
    // Without exactly-once delivery, the next messages need not wait until the acks are stored.
    const isEarly = settlement.type === 'accept' && !subscription.isExactlyOnce
    if (isEarly) this.#dispatchers.known(subscription)?.settled(texts)
    const outcomes = await settling
    if (settlement.type === 'accept') {
      for (const outcome of outcomes) if (outcome === LeaseOutcome.applied) counts.acknowledged++
    }
    let at = 0
    const all = subscription.isExactlyOnce
      ? ids.map((id) => (isOwn(id) ? outcomes[at++] : LeaseOutcome.stale))
      : undefined
    if (!isEarly && settlement.type !== 'extend') {
      const ended = texts.filter((_, index) => all?.[index] !== LeaseOutcome.unordered)
      this.#dispatchers.known(subscription)?.settled(ended)
    }
    const lastAttempt = subscription.deadLetter?.maxAttempts ?? Number.POSITIVE_INFINITY
    if (seconds === 0 && leases.some(({ deliveryCount }) => deliveryCount >= lastAttempt)) {
      await this.#dispatchers.of(subscription).forwardDeadLetters()
    }
    if (all === undefined) return NONE
    return {
      invalid: texts.filter((_, index) => all[index] === LeaseOutcome.stale),
      unordered: texts.filter((_, index) => all[index] === LeaseOutcome.unordered),
    }
  }
}

function settlementOf(seconds: number | undefined): Settlement {
  if (seconds === undefined) return { type: 'accept' }
  checkDeadline('ack_deadline_seconds', seconds, 0)
  return seconds === 0 ? { type: 'release' } : { type: 'extend', leaseMs: seconds * 1_000 }
}

/** Refuses a malformed ack id. With exactly-once delivery, it only counts as expired. */
function malformed({ isExactlyOnce }: StoredSubscription, text: string): undefined {
  if (isExactlyOnce) return undefined
  throw invalid(`You have passed an invalid ack ID to the service (ack_id=${shortenText(text)}).`)
}

function errorOf({ invalid, unordered }: Refused, all: readonly string[]): StatusError {
  const named = [
    ...invalid.map((id) => [shortenText(id), 'PERMANENT_FAILURE_INVALID_ACK_ID'] as const),
    ...unordered.map((id) => [id, 'TRANSIENT_FAILURE_UNORDERED_ACK_ID'] as const),
  ]
  const metadata = new Map(named)
  const info = { reason: 'EXACTLY_ONCE_ACKID_FAILURE', domain: 'pubsub.googleapis.com', metadata }
  // The libraries go by the code for ids that are not named. After INVALID_ARGUMENT they would
  // report a stored acknowledgement as failed, or drop a message whose deadline was moved.
  const hasSuccess = all.some((id) => !metadata.has(id) && parseAckId(id)?.isStreamed)
  const isToRepeat = hasSuccess || (named.length > SURELY_NAMED_IDS && unordered.length > 0)
  const code = isToRepeat ? 'ABORTED' : 'INVALID_ARGUMENT'
  const message =
    invalid.length > 0
      ? 'Some acknowledgement ids in the request were invalid. They have expired, or are malformed.'
      : 'Some acknowledgement ids in the request were sent out of order.'
  return new StatusError(code, message, [info])
}
