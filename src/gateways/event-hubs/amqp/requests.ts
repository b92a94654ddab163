import { AmqpError } from './amqp-error.ts'
import type { Attachment, Container, Sender, Source, Target } from './contract.ts'
import { encode } from './encoder.ts'
import { decodeMessage, fieldsOf, type Message } from './message.ts'
import { describeValue, int, mapOf, symbol, textOf, type Value } from './values.ts'

/** This size is enough for a request with a large JSON Web Token. */
const MAX_REQUEST_BYTES = 32 * 1024
/** The limit on a connection's replies that wait for credit. */
const MAX_WAITING_BYTES = 4 * 1024 * 1024
const PROPERTY_COUNT = 13

interface ReplyLink extends Pick<Attachment, 'channel' | 'clientAddress'> {
  readonly node: string
  readonly sender: Sender
  readonly waiting: Buffer[]
}

type Perform = (node: string, request: Message) => Promise<Value>

/** The pairs of links on which a client sends requests to a node, and receives the replies. */
export class Requests {
  readonly #perform: Perform
  readonly #refusalOf: Container['refusalOf']
  readonly #replyLinks = new Set<ReplyLink>()
  #waitingBytes = 0

  constructor(perform: Perform, refusalOf: Container['refusalOf']) {
    this.#perform = perform
    this.#refusalOf = refusalOf
  }

  target(node: string, { channel }: Attachment): Target {
    return {
      maxMessageBytes: MAX_REQUEST_BYTES,
      take: async (bytes) => {
        const request = decodeMessage(bytes)
        const [id = null, , , , replyTo, correlationId = null] = fieldsOf(request.properties)
        const reply = await this.#replyTo(node, request, id ?? correlationId)
        const link = this.#replyLink(node, channel, textOf(replyTo))
        if (this.#waitingBytes > MAX_WAITING_BYTES) {
          throw new AmqpError('amqp:resource-limit-exceeded', 'Too many replies are not read.')
        }
        this.#waitingBytes += reply.length
        link.waiting.push(reply)
        this.#send(link)
      },
    }
  }

  source(node: string, { channel, clientAddress }: Attachment, sender: Sender): Source {
    const link: ReplyLink = { node, channel, clientAddress, sender, waiting: [] }
    this.#replyLinks.add(link)
    return {
      wake: () => this.#send(link),
      detached: () => {
        this.#replyLinks.delete(link)
        for (const reply of link.waiting.splice(0)) this.#waitingBytes -= reply.length
      },
    }
  }

  async #replyTo(node: string, request: Message, id: Value): Promise<Buffer> {
    let status: Record<string, Value> = { 'status-code': int(200), 'status-description': 'OK' }
    let body: Value = null
    try {
      body = await this.#perform(node, request)
    } catch (error) {
      const refusal = this.#refusalOf(error)
      status = {
        'status-code': int(refusal.status),
        'status-description': refusal.message,
        // The SDK for Python looks for this name in the replies of `$management`.
        statusDescription: refusal.message,
        'error-condition': symbol(refusal.condition),
      }
    }
    return encode(
      describeValue('properties', new Array<Value>(PROPERTY_COUNT).fill(null).with(5, id)),
      describeValue('application-properties', mapOf(status)),
      describeValue('amqp-value', body),
    )
  }

  /** Finds the link for a reply. Python's SDK names none, and Java's and Go's reuse one name. */
  #replyLink(node: string, channel: number, replyTo: string | undefined): ReplyLink {
    const all = [...this.#replyLinks].filter((link) => link.node === node)
    const named = all.filter(({ clientAddress }) => replyTo && clientAddress === replyTo)
    const isNear = (link: ReplyLink) => link.channel === channel
    const link = named.findLast(isNear) ?? named.at(-1) ?? all.findLast(isNear)
    if (link !== undefined) return link
    throw new AmqpError('amqp:not-allowed', `No link from ${node} is attached for the reply.`)
  }

  #send({ sender, waiting }: ReplyLink): void {
    while (waiting.length > 0 && sender.maySend) {
      const reply = waiting.shift()!
      this.#waitingBytes -= reply.length
      try {
        sender.send(reply)
      } catch (error) {
        sender.detach(error)
      }
    }
    sender.drained()
  }
}
