import { AmqpError, notServed } from './amqp-error.ts'
import type { Attachment, Container, Source, Target } from './contract.ts'
import { errorField, type Performative } from './transport.ts'
import { compositeOf, symbolsOf, textOf, ubyte, uint, ulong, type Value } from './values.ts'

const MAX_ADDRESS_LENGTH = 1_024
/** An unanswered attach counts as a message of this size, which limits how many can wait. */
const ATTACH_BYTES = 32 * 1024

export interface LinkHost {
  readonly channel: number
  readonly container: Container
  send(name: Performative, fields: readonly Value[]): void
  sendFlow(...ofLink: readonly Value[]): void
  /** Adds to the count of bytes that wait for an answer. A negative number subtracts. */
  unsettled(bytes: number): void
  /** Returns whether a new message may be sent. If not, the links are woken once there is room. */
  hasRoom(): boolean
  deliver(handle: number, message: Buffer, isSettled: boolean): void
  /** Drops the unsent rest of the link's current message. */
  abandon(handle: number): void
}

export interface Flow {
  readonly deliveryCount: Value | undefined
  readonly credit: Value | undefined
  readonly drain: boolean
  readonly echo: boolean
}

/** What the links of both directions share: how they are attached, refused and detached. */
export abstract class Link<Terminus extends Source | Target = Source | Target> {
  readonly handle: number
  protected readonly host: LinkHost
  /** The source or target of the link. It is set from our `attach` frame until our `detach`. */
  protected terminus: Terminus | undefined
  /** The fields of the client's `attach`, until it is answered. */
  #asked: readonly Value[] | undefined

  constructor(host: LinkHost, handle: number, fields: readonly Value[]) {
    this.host = host
    this.handle = handle
    this.#asked = fields
  }

  get isDetached(): boolean {
    return this.#asked === undefined && this.terminus === undefined
  }

  abstract flow(flow: Flow): void
  abstract transfer(fields: readonly Value[], payload: Buffer): void
  /** Called when the link is attached, and when its session has room again. */
  abstract wake(): void
  protected abstract open(attachment: Attachment): Promise<Terminus>

  async attach(): Promise<void> {
    this.host.unsettled(ATTACH_BYTES)
    try {
      const terminus = await this.open(attachmentOf(this.host.channel, this.#asked ?? []))
      if (this.#asked === undefined) return terminus.detached?.()
      this.terminus = terminus
      this.#answer(this.#asked, terminus)
      this.wake()
    } catch (error) {
      this.detach(error)
    } finally {
      this.host.unsettled(-ATTACH_BYTES)
    }
  }

  check(): void {
    try {
      this.terminus?.check?.()
    } catch (error) {
      this.detach(error)
    }
  }

  /** Detaches the link if it is attached. Its handle stays in use until the client detaches too. */
  detach(error: unknown, closes = true): void {
    if (this.#asked !== undefined) this.#answer(this.#asked, undefined, error)
    else if (this.terminus === undefined) return
    this.end()
    const refusal = error === undefined ? undefined : this.host.container.refusalOf(error)
    this.host.send('detach', [uint(this.handle), closes, errorField(refusal)])
  }

  /** Ends the link without sending a frame, as happens when its session ends. */
  end(): void {
    const { terminus } = this
    this.terminus = undefined
    this.#asked = undefined
    this.host.abandon(this.handle)
    terminus?.detached?.()
  }

  /** Answers the client's `attach`. To refuse a link, the answer leaves out our terminus. */
  #answer(asked: readonly Value[], terminus: Source | Target | undefined, error?: unknown): void {
    const [name = null, , role, sendMode, receiveMode, source = null, target = null] = asked
    const weSend = role === true
    // The SDK for Go takes a refusal as final only if both ends are missing. It recognizes a stolen
    // link only if they are not.
    const isStolen = error instanceof AmqpError && error.condition === 'amqp:link:stolen'
    this.#asked = undefined
    this.host.send('attach', [
      name,
      uint(this.handle),
      !weSend,
      sendMode ?? ubyte(2),
      (weSend ? receiveMode : undefined) ?? ubyte(0),
      terminus === undefined ? null : source,
      terminus === undefined && !isStolen ? null : target,
      null,
      false,
      weSend ? uint(0) : null,
      terminus !== undefined && 'take' in terminus ? ulong(terminus.maxMessageBytes) : null,
    ])
  }
}

function attachmentOf(channel: number, fields: readonly Value[]): Attachment {
  const [, , role, , , source, target, , , , , , desired, properties] = fields
  const [kind, ours] = compositeOf(role === true ? source : target)
  const [, theirs] = compositeOf(role === true ? target : source)
  if (kind === 'coordinator') throw notServed('A transaction of AMQP')
  const [address, clientAddress] = [textOf(ours[0]), textOf(theirs[0])]
  if (address === undefined) throw notServed('A link without an address')
  if (Math.max(address.length, clientAddress?.length ?? 0) > MAX_ADDRESS_LENGTH) {
    const reason = `An address has at most ${MAX_ADDRESS_LENGTH} characters.`
    throw new AmqpError('com.microsoft:argument-error', reason)
  }
  const desiredCapabilities = symbolsOf(desired)
  return { channel, address, clientAddress, filters: ours[7], properties, desiredCapabilities }
}
