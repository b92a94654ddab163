import { ErrorCode } from '#protocol'
import { Slots } from '../../base/slots.ts'
import { BrokerError, hasCode } from '../../client/broker-error.ts'
import { isBacklogFull } from '../../client/refused-records.ts'
import type { Shares } from '../../http/shares.ts'
import { refusalFor } from '../../services/refusals.ts'
import { entityOf, pathOf } from './addresses.ts'
import { AmqpError, type Condition } from './amqp/amqp-error.ts'
import type { Attachment, Container, Sender, Source, Target } from './amqp/contract.ts'
import { Requests } from './amqp/requests.ts'
import type { Caller, Gateway } from './gateway.ts'
import { perform } from './operations.ts'
import { openReceiving } from './receiving.ts'
import { openSending } from './sending.ts'
import { Tokens } from './tokens.ts'

const FETCHES_AT_ONCE = 16

/** Maps the HTTP status that `refusalFor` gives an error of the cluster to an AMQP condition. */
const CONDITIONS: Readonly<Record<number, Condition>> = {
  400: 'amqp:not-allowed',
  403: 'amqp:unauthorized-access',
  404: 'amqp:not-found',
  409: 'amqp:not-allowed',
  413: 'amqp:link:message-size-exceeded',
  429: 'com.microsoft:server-busy',
}

/** The Event Hubs namespace of one connection. It opens what the address of each link names. */
export class Namespace implements Container, Caller {
  readonly gateway: Gateway
  readonly tokens: Tokens
  readonly fetches = new Slots(() => FETCHES_AT_ONCE)
  readonly #memory: Shares
  readonly #remoteAddress: string
  #name: string | undefined
  readonly #requests = new Requests(
    (node, request) => perform(this, node, request),
    (error) => this.refusalOf(error),
  )

  constructor(gateway: Gateway, memory: Shares, remoteAddress: string) {
    const { context, hubs, client } = gateway
    this.gateway = gateway
    this.tokens = new Tokens(context.security, hubs, client.world.clock, remoteAddress)
    this.#memory = memory
    this.#remoteAddress = remoteAddress
  }

  get isLoggedIn(): boolean {
    return !this.tokens.isEmpty
  }

  logIn(username: string, password: string): Promise<boolean> {
    return this.tokens.logIn(username, password)
  }

  check(): void {
    this.tokens.check()
  }

  async openTarget(attachment: Attachment): Promise<Target> {
    const path = pathOf(attachment.address)
    const node = nodeOf(path)
    if (node !== undefined) return this.#requests.target(node, attachment)
    return openSending(this, entityOf(path), attachment)
  }

  async openSource(attachment: Attachment, sender: Sender): Promise<Source> {
    const path = pathOf(attachment.address)
    const node = nodeOf(path)
    if (node !== undefined) return this.#requests.source(node, attachment, sender)
    return openReceiving(this, entityOf(path), attachment, sender)
  }

  /** The name under which memory is reserved. It is fixed at its first use, so releases match. */
  get name(): string {
    const { firstUser } = this.tokens
    this.#name ??= firstUser === undefined ? '' : `${this.#remoteAddress} ${firstUser}`
    return this.#name
  }

  reserve(bytes: number): boolean {
    return this.#memory.take(this.name, bytes)
  }

  release(bytes: number): void {
    if (bytes > 0) this.#memory.release(this.name, bytes)
  }

  refusalOf(error: unknown): AmqpError {
    if (error instanceof AmqpError) return error
    const refusal = refusalFor(error)
    if (refusal === undefined) {
      this.gateway.context.env.logger.error({ err: error }, 'the gateway for Event Hubs failed')
      return new AmqpError('amqp:internal-error', 'The gateway failed. Its log says why.')
    }
    let { status } = refusal
    if (error instanceof BrokerError && isBacklogFull(error)) status = 429
    else if (hasCode(error, ErrorCode.INVALID_TIMESTAMP)) status = 400
    return new AmqpError(CONDITIONS[status] ?? 'com.microsoft:timeout', refusal.message)
  }
}

/** Returns `$cbs` or `$management` if the path names one of these request nodes. */
function nodeOf(path: string): string | undefined {
  if (path === '$cbs') return path
  return `/${path}`.endsWith('/$management') ? '$management' : undefined
}
