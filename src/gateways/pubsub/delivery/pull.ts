import type { Handlers } from '../methods.ts'
import { invalid, type StatusError } from '../status.ts'
import { acquireNow } from './acquire-now.ts'
import { type Capacity, MAX_BYTES, MAX_MESSAGES, NO_CAPACITY } from './batches.ts'
import { refusePull } from './checks.ts'
import type { DeliveryContext } from './context.ts'
import type { Dispatcher, Subscriber } from './dispatcher.ts'
import type { Dispatchers } from './dispatchers.ts'
import { type Received, receivedOf } from './received.ts'

/** A Pull waits less than the shortest ack deadline, or it would get the last one's messages. */
const MAX_WAIT_MS = 5_000
/** A Pull ends this long before its deadline, so that the answer arrives in time. */
const MARGIN_MS = 1_000

export function pullOf(context: DeliveryContext, dispatchers: Dispatchers): Handlers['Pull'] {
  const { machine, backlogs, client } = context
  return async ({ subscription: name, maxMessages, returnImmediately }, call) => {
    const found = await dispatchers.find(name, call.user, refusePull)
    if (maxMessages <= 0) {
      throw invalid('You have passed an invalid argument to the service (argument=max_messages).')
    }
    const nowMs = machine.monotonicMs()
    const leftMs = call.deadlineMs - nowMs
    const endMs = nowMs + Math.min(MAX_WAIT_MS, Math.max(leftMs / 2, leftMs - MARGIN_MS))
    const count = Math.min(maxMessages, MAX_MESSAGES)
    const leaseMs = found.ackDeadlineSeconds * 1_000
    const puller = new Puller(call.user, count, leaseMs)
    call.onAbort(() => puller.finish())
    if (puller.isOver) return {}
    let asked = 0
    const isOver = () => puller.isOver || (asked++ > 0 && machine.monotonicMs() >= endMs)
    // An immediate empty answer means that there is nothing, so every partition must be asked.
    await client.withRetries(async () => {
      const dispatcher = dispatchers.of(found)
      const { subscription } = dispatcher
      puller.changed(subscription)
      asked = 0
      // A call that waits can use cached leaders, since it learns of new partitions meanwhile.
      const routing = returnImmediately ? 'current' : 'recent'
      const acquired = await acquireNow(context, subscription, { count, leaseMs }, isOver, routing)
      const { messages, failure } = acquired
      await dispatcher.dispatch(subscription, messages, leaseMs, [puller])
      if (failure === undefined) return
      const repairing = backlogs.groups.repair(subscription)
      if (puller.isOver || !returnImmediately) return void Promise.allSettled([repairing])
      await repairing
      if ((await backlogs.routes.recent(subscription.topic)) !== undefined) throw failure
    })
    if (!returnImmediately && !puller.isOver) await wait(dispatchers.of(found), puller, endMs)
    if (puller.error !== undefined) throw puller.error
    return { receivedMessages: puller.received }
  }

  async function wait(dispatcher: Dispatcher, puller: Puller, endMs: number): Promise<void> {
    const timer = machine.after(Math.max(0, endMs - machine.monotonicMs()), () => puller.finish())
    puller.changed(dispatcher.subscription)
    dispatcher.add(puller)
    await puller.over
    timer.cancel()
    dispatcher.remove(puller)
  }
}

/** One call of Pull, which takes messages once. */
class Puller implements Subscriber {
  readonly user: Subscriber['user']
  readonly leaseMs: number
  readonly #ending = Promise.withResolvers<void>()
  readonly over = this.#ending.promise
  capacity: Capacity
  received: readonly Received[] = []
  error: StatusError | undefined

  constructor(user: Subscriber['user'], count: number, leaseMs: number) {
    this.user = user
    this.leaseMs = leaseMs
    this.capacity = { messages: count, bytes: MAX_BYTES }
  }

  get isOver(): boolean {
    return this.capacity === NO_CAPACITY
  }

  readonly take: Subscriber['take'] = (messages, subscription) => {
    this.received = messages.map((message) => receivedOf(subscription, message))
    this.finish()
  }

  changed(subscription: Dispatcher['subscription']): void {
    const refusal = refusePull(subscription)
    if (refusal !== undefined) this.end(refusal)
  }

  end(error: StatusError): void {
    if (!this.isOver) this.error = error
    this.finish()
  }

  finish(): void {
    this.capacity = NO_CAPACITY
    this.#ending.resolve()
  }
}
