import { coalesceCalls } from '../../../../base/coalesced.ts'
import type { Timer } from '../../../../env/env.ts'
import type { Cursor } from '../../../../services/state/follower.ts'
import { Reason } from '../../model/reasons.ts'
import type { Access } from '../../model/sessions.ts'
import { isBacklog, type Waiting } from '../commands/queues.ts'
import type { Outgoing } from '../devices/outbox.ts'
import { commandPrefixOf } from '../devices/topics.ts'
import type { Hub } from '../hub.ts'
import type { SessionState } from './session-state.ts'

export interface Receiver {
  readonly canTakeMore: boolean
  send(outgoing: Outgoing): void
  disconnect(reason: number, text: string): void
}

/**
 * A resumed session waits this long for a SUBSCRIBE before it is sent commands. The SDKs
 * acknowledge commands even without a handler, and subscribe when the program sets one.
 */
const RESUME_MS = 1_000
const RETRY_MS = 1_000
const MAX_TOPIC_BYTES = 65_535

/** Sends a connected device its commands, each when the one before it is completed. */
export class CommandDelivery {
  readonly #hub: Hub
  readonly #deviceId: string
  readonly #state: SessionState
  readonly #access: Access
  readonly #receiver: Receiver
  #current: Waiting | undefined
  /** The current command, once it is sent and waits for PUBACK. */
  #sent: Waiting | undefined
  #packetId = 0
  #completed: Cursor = { topicId: '', offsets: {} }
  #isStoreDue = false
  /** How many dropped commands the stored session does not count yet. */
  #dropped = 0
  #storeDropped: (() => Promise<void>) | undefined
  #pause: Timer | undefined
  #isRunning = false
  #hasSubscribed = false

  constructor(hub: Hub, deviceId: string, state: SessionState, access: Access, receiver: Receiver) {
    this.#hub = hub
    this.#deviceId = deviceId
    this.#state = state
    this.#access = access
    this.#receiver = receiver
  }

  start(isResumed: boolean): void {
    this.#isRunning = true
    if (isResumed && !this.#hasSubscribed) this.#pauseFor(RESUME_MS)
    else this.wake()
  }

  stop(): void {
    this.#isRunning = false
    this.#pause?.cancel()
  }

  subscribed(filters: readonly string[]): void {
    if (!filters.some((filter) => commandPrefixOf(filter) !== undefined)) return
    this.#hasSubscribed = true
    this.#pause?.cancel()
    this.#pause = undefined
    this.wake()
  }

  wake(): void {
    if (!this.#isRunning || this.#current !== undefined || this.#pause !== undefined) return
    if (!this.#receiver.canTakeMore || this.#subscription() === undefined) return
    this.#current = this.#hub.commands.first(this.#deviceId)
    if (this.#current === undefined) return
    this.#send(this.#current).catch((error: unknown) => {
      this.#hub.failed(error)
      this.#pauseFor(RETRY_MS)
    })
  }

  acknowledged(packetId: number): void {
    if (this.#sent !== undefined && packetId === this.#packetId) this.#complete(this.#sent)
  }

  async #send(waiting: Waiting): Promise<void> {
    const { commands } = this.#hub
    if (isBacklog(waiting)) {
      const removed = await commands.refill(this.#deviceId, waiting)
      if (removed > 0) this.#drop(removed, 'removed')
      this.#current = undefined
      return this.wake()
    }
    const command = await commands.contentOf(waiting)
    const subscription = this.#subscription()
    if (!this.#isRunning || subscription === undefined) {
      this.#current = undefined
      return
    }
    const topic = subscription.prefix + command?.bag
    if (command === undefined || topic.length > MAX_TOPIC_BYTES) {
      this.#drop(1, command === undefined ? 'removed' : 'too_large')
      return this.#complete(waiting)
    }
    if (!this.#access.mayReceive(topic, commands.topic)) {
      const text = `the creator of the device may not read ${commands.topic}`
      return this.#receiver.disconnect(Reason.notAuthorized, text)
    }
    const { payload } = command
    const delayMs = this.#access.delayOfDelivery(topic.length + payload.length)
    if (delayMs > 0) return this.#pauseFor(delayMs)
    if (subscription.qos === 0) {
      this.#receiver.send({ topic, payload, tooLarge: () => this.#drop(1, 'too_large') })
      return this.#complete(waiting)
    }
    const tooLarge = () => {
      this.#drop(1, 'too_large')
      this.#complete(waiting)
    }
    this.#packetId = (this.#packetId % 0xffff) + 1
    this.#sent = waiting
    this.#receiver.send({ topic, payload, packetId: this.#packetId, tooLarge })
  }

  #drop(count: number, reason: 'removed' | 'too_large'): void {
    this.#hub.commands.drop(count, { deviceId: this.#deviceId, reason })
    this.#dropped += count
    this.#storeDropped ??= coalesceCalls(async () => {
      const dropped = this.#dropped
      await this.#state.storeDropped(dropped)
      this.#dropped -= dropped
    })
    this.#storeDropped().catch((error: unknown) => this.#hub.failed(error))
  }

  #complete(command: Waiting): void {
    const { topicId, partition, offset } = command
    const before = this.#completed.topicId === topicId ? this.#completed.offsets : {}
    this.#completed = { topicId, offsets: { ...before, [partition]: offset + 1 } }
    this.#hub.commands.complete(this.#deviceId, command)
    this.#current = undefined
    this.#sent = undefined
    this.#store()
    this.wake()
  }

  /** Stores which commands are completed. One write covers all completions until it begins. */
  #store(): void {
    if (this.#isStoreDue) return
    this.#isStoreDue = true
    const cursor = () => {
      this.#isStoreDue = false
      return this.#completed
    }
    this.#state.storeCompleted(cursor).catch((error: unknown) => {
      this.#isStoreDue = false
      this.#hub.failed(error)
    })
  }

  #subscription(): { readonly prefix: string; readonly qos: 0 | 1 } | undefined {
    for (const [filter, qos] of this.#state.subscriptions) {
      const prefix = commandPrefixOf(filter)
      if (prefix !== undefined) return { prefix, qos }
    }
    return undefined
  }

  #pauseFor(delayMs: number): void {
    this.#current = undefined
    this.#pause = this.#hub.client.world.clock.after(delayMs, () => {
      this.#pause = undefined
      this.wake()
    })
  }
}
