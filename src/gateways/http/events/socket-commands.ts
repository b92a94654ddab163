import { HttpError } from '../../../http/http-error.ts'
import { shown } from '../../../services/input/input-error.ts'
import { membersOf } from '../../../services/input/json-members.ts'
import { checkName, refuse, wholeNumber } from '../parameters.ts'
import { publish, refusalOf } from '../publish.ts'
import type { Caller } from './caller.ts'
import type { ConnectionWriter } from './connection-writer.ts'
import type { Hub } from './hub.ts'
import { recordFromJson } from './json-records.ts'
import { checkFields, type Message, optionsIn, textIn } from './messages.ts'
import { OPTION_NAMES, parseOptions } from './options.ts'
import { ACTIONS, type Action, FIELDS_OF, settle } from './settlements.ts'
import type { Subscriber } from './subscriber.ts'

const MAX_SUBSCRIPTIONS = 100
const CREDIT = { min: 0, max: 2 ** 31 - 1 }
const ALWAYS = ['type', 'ref']
const TYPES = ['publish', 'subscribe', 'unsubscribe', 'credit', ...ACTIONS]

/** Executes the messages of one WebSocket. Its methods refuse with `HttpError`. */
export class SocketCommands {
  readonly #hub: Hub
  readonly #caller: Caller
  readonly #writer: ConnectionWriter
  readonly #subscribers = new Map<string, Subscriber>()
  /** Each subscription after the first counts as one more subscriber. These functions undo that. */
  readonly #releases: (() => void)[] = []

  constructor(hub: Hub, caller: Caller, writer: ConnectionWriter) {
    this.#hub = hub
    this.#caller = caller
    this.#writer = writer
  }

  /** Resolves to the answer, if there is one. Calls take effect in their order. */
  async run(message: Message, text: string): Promise<object | undefined> {
    const { type } = message
    const action = ACTIONS.find((each) => each === type)
    if (action !== undefined) return this.#settle(action, message)
    if (type === 'publish') return this.#publish(message, text)
    if (type === 'unsubscribe') return this.#unsubscribe(message)
    if (type !== 'credit') refuse('type', `is one of ${TYPES.join(', ')}`)
    checkFields(message, [...ALWAYS, 'subscription', 'credit'])
    this.#named(message)[1].grant(wholeNumber('credit', message['credit'], CREDIT))
    return undefined
  }

  async subscribe(message: Message, ref: unknown): Promise<void> {
    checkFields(message, [...ALWAYS, 'topic', 'subscription', 'credit', ...OPTION_NAMES])
    const options = parseOptions(textIn(message, 'topic'), optionsIn(message))
    const name = 'subscription' in message ? textIn(message, 'subscription') : options.topic
    const credit = 'credit' in message ? wholeNumber('credit', message['credit'], CREDIT) : Infinity
    this.#makeRoom(name)
    const subscriber = this.#hub.subscriber(options, {
      caller: this.#caller,
      writer: this.#writer,
      name,
      failed: () => this.#remove(name),
    })
    subscriber.credit = credit
    this.#subscribers.set(name, subscriber)
    await subscriber.open({ ref }).catch((error: unknown) => {
      this.#remove(name)
      throw error
    })
  }

  tick(): void {
    for (const subscriber of this.#subscribers.values()) subscriber.tick()
  }

  /** Closes all subscriptions, but keeps their names for acknowledgements that are still queued. */
  unsubscribeAll(): void {
    for (const subscriber of this.#subscribers.values()) subscriber.close()
    for (const free of this.#releases.splice(0)) free()
  }

  async #publish(message: Message, text: string): Promise<object> {
    checkFields(message, [...ALWAYS, 'topic', 'record'])
    const topic = textIn(message, 'topic')
    checkName('topic', topic)
    const record = recordFromJson(membersOf(text)?.get('record') ?? refuse('record', 'is missing'))
    const [outcome] = await publish(this.#hub.gateway, this.#caller.user, topic, [record])
    if (outcome instanceof Error) throw refusalOf(outcome)
    return { type: 'published', topic, partition: outcome?.partition, offset: outcome?.offset }
  }

  async #settle(action: Action, message: Message): Promise<object> {
    checkFields(message, [...ALWAYS, 'subscription', ...FIELDS_OF[action]])
    const [subscription, { options }] = this.#named(message)
    if (options.groupId === undefined) refuse(action, 'needs a subscription with a group')
    const { results } = await settle(this.#hub, this.#caller.user, options, action, message)
    return { type: 'settled', subscription, results }
  }

  #unsubscribe(message: Message): object {
    checkFields(message, [...ALWAYS, 'subscription'])
    const [subscription] = this.#named(message)
    this.#remove(subscription)
    return { type: 'unsubscribed', subscription }
  }

  /** Finds the subscription that a message names. A socket's only subscription needs no name. */
  #named(message: Message): readonly [name: string, Subscriber] {
    const [only] = this.#subscribers
    if (!('subscription' in message) && only && this.#subscribers.size === 1) return only
    const name = textIn(message, 'subscription')
    const subscriber = this.#subscribers.get(name)
    if (subscriber !== undefined) return [name, subscriber]
    throw new HttpError(404, `there is no subscription ${shown(name)} on this socket`)
  }

  #makeRoom(name: string): void {
    checkName('subscription', name)
    if (this.#subscribers.has(name)) {
      throw new HttpError(409, `there is a subscription ${shown(name)}; give this one another name`)
    }
    if (this.#subscribers.size === MAX_SUBSCRIPTIONS) {
      throw new HttpError(429, `a socket has at most ${MAX_SUBSCRIPTIONS} subscriptions`)
    }
    if (this.#subscribers.size > 0)
      this.#releases.push(this.#hub.subscriberLimit.take(this.#caller))
  }

  #remove(name: string): void {
    this.#subscribers.get(name)?.close()
    if (this.#subscribers.delete(name)) this.#releases.pop()?.()
  }
}
