import { protocolError, Reason, Violation } from '../model/reasons.ts'
import type { Delivery, Message } from '../model/sessions.ts'
import { encodePublish } from '../packets/encode-publish.ts'
import type { Publish, Recipient } from '../packets/packets.ts'

/** How many aliases the client may set, and how many the gateway sets. */
export const TOPIC_ALIAS_MAXIMUM = 100
/** The total length of the names for which a client has set aliases, in UTF-16 units. */
const MAX_LENGTH_OF_NAMES = 128 * 1024
/** The gateway sets no alias for a longer name. */
const MAX_ALIASED_LENGTH = 512

export class ClientAliases {
  readonly #topics = new Map<number, string>()
  #length = 0

  /** Returns the message with its topic name. Throws `Violation`. */
  resolve(alias: number, { message }: Publish): Message {
    if (alias === 0 || alias > TOPIC_ALIAS_MAXIMUM) {
      const text = `a topic alias must be from 1 to ${TOPIC_ALIAS_MAXIMUM}`
      throw new Violation(Reason.topicAliasInvalid, text)
    }
    const topic = this.#topics.get(alias)
    if (message.topic === '') {
      if (topic === undefined) throw protocolError(`topic alias ${alias} has not been set`)
      return { ...message, topic }
    }
    this.#length += message.topic.length - (topic?.length ?? 0)
    if (this.#length > MAX_LENGTH_OF_NAMES) {
      const text = `the topic names with aliases may have ${MAX_LENGTH_OF_NAMES} characters together`
      throw new Violation(Reason.quotaExceeded, text)
    }
    this.#topics.set(alias, message.topic)
    return message
  }
}

/** The aliases that the gateway sets, for the first topics that a client is sent. */
export class ServerAliases {
  readonly #aliases = new Map<string, number>()

  /** Like `encodePublish`, with an alias if there is one. */
  encode(client: Recipient, delivery: Delivery): Buffer | undefined {
    const { topic } = delivery.message
    const known = this.#aliases.get(topic)
    const alias = known ?? this.#aliases.size + 1
    const isUsable =
      alias <= Math.min(client.topicAliasMaximum, TOPIC_ALIAS_MAXIMUM) &&
      topic.length <= MAX_ALIASED_LENGTH
    const name = known === undefined ? topic : ''
    const packet = isUsable ? encodePublish(client, delivery, name, alias) : undefined
    // // Without the alias, the packet may just fit into the client's Maximum Packet Size.
    if (packet === undefined) return encodePublish(client, delivery, topic, 0)
    this.#aliases.set(topic, alias)
    return packet
  }
}
