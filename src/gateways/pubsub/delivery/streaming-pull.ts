import { checkDeadline } from '../checks.ts'
import type { Message } from '../messages/types.ts'
import type { Handlers } from '../methods.ts'
import { invalid, statusOf } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import type { Acknowledgements } from './acknowledge.ts'
import { refusePull } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import type { Dispatcher } from './dispatcher.ts'
import type { Dispatchers } from './dispatchers.ts'
import { Stream } from './stream.ts'

type Request = Message<'StreamingPullRequest'>

/** A stream is not read while this many of its requests wait to be stored. */
const MAX_PENDING_REQUESTS = 16

export function streamingPullOf(
  context: DeliveryContext,
  dispatchers: Dispatchers,
  acknowledgements: Acknowledgements,
): Handlers['StreamingPull'] {
  return async (all, send, call) => {
    const { user } = call
    const requests = all[Symbol.asyncIterator]()
    const { done, value: first } = await requests.next()
    if (done) return
    const dispatcher = dispatchers.of(await dispatchers.find(first.subscription, user, refusePull))
    leaseMsOf(first)
    checkLists(first)
    if (call.isAborted) return
    const stream = new Stream(context, dispatcher, user, first, send)
    call.onAbort(() => stream.end())
    stream.changed(dispatcher.subscription, dispatcher.subscription)
    dispatcher.add(stream)
    read(first, requests, stream, dispatcher).then(
      () => stream.end(),
      (error: unknown) => stream.end(error),
    )
    const error = await stream.ended
    dispatcher.remove(stream)
    if (error !== undefined) throw error
  }

  async function read(
    first: Request,
    rest: AsyncIterator<Request>,
    stream: Stream,
    dispatcher: Dispatcher,
  ) {
    const pending = new Set<Promise<void>>()
    const begin = (work: Promise<void>) => {
      const caught = work
        .catch((error: unknown) => stream.end(error))
        .finally(() => pending.delete(caught))
      pending.add(caught)
    }
    if (hasIds(first)) begin(settle(first, stream, dispatcher.subscription))
    for (let next = await rest.next(); !next.done && !stream.isOver; next = await rest.next()) {
      const request = next.value
      checkLater(request, dispatcher.subscription)
      if (request.streamAckDeadlineSeconds !== 0) stream.leaseMs = leaseMsOf(request)
      // Clients drop a stream that does not answer their keep-alive.
      begin(hasIds(request) ? settle(request, stream, dispatcher.subscription) : stream.respond({}))
      if (pending.size >= MAX_PENDING_REQUESTS) await Promise.race(pending)
    }
    await Promise.all(pending)
  }

  async function settle(request: Request, stream: Stream, subscription: StoredSubscription) {
    const { ackIds, modifyDeadlineAckIds: modified, modifyDeadlineSeconds } = request
    const bySeconds = Map.groupBy(modified.keys(), (index) => modifyDeadlineSeconds[index])
    const [acks, ...modifications] = await Promise.all([
      confirm(subscription, ackIds),
      ...[...bySeconds].map(([seconds, indexes]) => {
        const ids = indexes.map((index) => modified[index] ?? '')
        return confirm(subscription, ids, seconds)
      }),
    ])
    if (!subscription.isExactlyOnce) return
    const modifyAckDeadlineConfirmation = {
      ackIds: modifications.flatMap((each) => each.ackIds),
      invalidAckIds: modifications.flatMap((each) => each.invalidAckIds),
      temporaryFailedAckIds: modifications.flatMap((each) => each.temporaryFailedAckIds),
    }
    await stream.respond({
      ...(ackIds.length > 0 && { acknowledgeConfirmation: acks }),
      ...(modified.length > 0 && { modifyAckDeadlineConfirmation }),
    })
  }

  async function confirm(
    subscription: StoredSubscription,
    ids: readonly string[],
    seconds?: number,
  ) {
    const none = { ackIds: [], invalidAckIds: [], unorderedAckIds: [], temporaryFailedAckIds: [] }
    if (ids.length === 0) return none
    try {
      const { invalid, unordered } = await acknowledgements.settle(subscription, ids, seconds)
      const refused = new Set([...invalid, ...unordered])
      const ackIds = refused.size === 0 ? ids : ids.filter((id) => !refused.has(id))
      return { ...none, ackIds, invalidAckIds: invalid, unorderedAckIds: unordered }
    } catch (error) {
      if (statusOf(error)?.code !== 'UNAVAILABLE') throw error
      return { ...none, temporaryFailedAckIds: ids }
    }
  }
}

function hasIds({ ackIds, modifyDeadlineAckIds }: Request): boolean {
  return ackIds.length + modifyDeadlineAckIds.length > 0
}

function leaseMsOf(request: Request): number {
  return checkDeadline('stream_ack_deadline_seconds', request.streamAckDeadlineSeconds) * 1_000
}

function checkLists({ modifyDeadlineAckIds, modifyDeadlineSeconds }: Request): void {
  if (modifyDeadlineAckIds.length === modifyDeadlineSeconds.length) return
  throw invalid('modify_deadline_ack_ids and modify_deadline_seconds must have the same length.')
}

function checkLater(request: Request, { name }: StoredSubscription): void {
  checkLists(request)
  const { subscription, maxOutstandingMessages, maxOutstandingBytes, protocolVersion } = request
  const isOther = subscription !== '' && subscription !== name
  if (!isOther && !maxOutstandingMessages && !maxOutstandingBytes && !protocolVersion) return
  throw invalid(
    'subscription, max_outstanding_messages, max_outstanding_bytes and protocol_version can only ' +
      'be set in the first request of a stream.',
  )
}
