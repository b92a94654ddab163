import { AmqpError } from './amqp-error.ts'
import type { Attachment, Target } from './contract.ts'
import { Encoder } from './encoder.ts'
import { type Flow, Link, type LinkHost } from './link.ts'
import { errorField } from './transport.ts'
import { countOf, describeValue, uint, type Value } from './values.ts'

/** Credit is renewed as messages arrive. A fast client is slowed by pausing its socket instead. */
const CREDIT = 5_000
/** The approximate memory overhead of one message. */
const MESSAGE_BYTES = 1_024
const ACCEPTED = describeValue('accepted', [])

/** A message whose frames are arriving. */
interface Delivery {
  readonly id: number
  readonly format: number
  readonly parts: Encoder
  isSettled: boolean
  reservedBytes: number
  /** Why the message is refused. Once this is set, its remaining frames are skipped. */
  refusal: AmqpError | undefined
}

/** A link on which the client sends. It tells the client the outcome of each message. */
export class ReceivingLink extends Link<Target> {
  #deliveryCount: number
  #credit = 0
  #delivery: Delivery | undefined

  constructor(host: LinkHost, handle: number, fields: readonly Value[]) {
    super(host, handle, fields)
    this.#deliveryCount = countOf(fields[9], 0)
  }

  flow({ echo }: Flow): void {
    if (echo) this.#giveCredit()
  }

  wake(): void {
    if (this.#credit < CREDIT * 0.9) this.#giveCredit()
  }

  transfer(fields: readonly Value[], payload: Buffer): void {
    const [, id, , format, settled, more, , , , aborted] = fields
    const target = this.terminus
    if (target === undefined) {
      this.detach(new AmqpError('amqp:link:transfer-limit-exceeded', 'The link has no credit.'))
      return
    }
    this.#delivery ??= {
      id: countOf(id),
      format: countOf(format, 0),
      parts: new Encoder(),
      isSettled: false,
      reservedBytes: 0,
      refusal: undefined,
    }
    const delivery = this.#delivery
    delivery.isSettled ||= settled === true
    delivery.refusal ??= this.#add(delivery, payload, target)
    if (more === true && aborted !== true) return
    this.#delivery = undefined
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0
    this.#credit--
    this.wake()
    if (aborted === true) this.host.container.release(delivery.reservedBytes)
    else void this.#settle(delivery, target)
  }

  override end(): void {
    this.host.container.release(this.#delivery?.reservedBytes ?? 0)
    this.#delivery = undefined
    super.end()
  }

  protected open(attachment: Attachment): Promise<Target> {
    return this.host.container.openTarget(attachment)
  }

  /** Adds a frame's payload to the message, or returns the error that prevents it. */
  #add(delivery: Delivery, payload: Buffer, { maxMessageBytes }: Target): AmqpError | undefined {
    if (delivery.parts.length + payload.length > maxMessageBytes) {
      const reason = `The message is larger than the limit of ${maxMessageBytes} bytes.`
      return new AmqpError('amqp:link:message-size-exceeded', reason)
    }
    const { container } = this.host
    // Connections without a login have their own limit, and cannot use up the shared memory.
    if (container.isLoggedIn) {
      if (!container.reserve(payload.length)) {
        return new AmqpError('com.microsoft:server-busy', 'Too many events wait to be stored.')
      }
      delivery.reservedBytes += payload.length
    }
    delivery.parts.raw(payload)
    return undefined
  }

  async #settle(delivery: Delivery, target: Target): Promise<void> {
    const { host } = this
    const heldBytes = delivery.parts.length + MESSAGE_BYTES
    let { refusal } = delivery
    host.unsettled(heldBytes)
    try {
      if (refusal === undefined) await target.take(delivery.parts.take(), delivery.format)
    } catch (error) {
      refusal = host.container.refusalOf(error)
    }
    if (delivery.isSettled) {
      // The client expects no outcome, so only the end of the link can tell it of a loss.
      if (refusal !== undefined) this.detach(refusal)
    } else if (this.terminus !== undefined) {
      const outcome = refusal ? describeValue('rejected', [errorField(refusal)]) : ACCEPTED
      host.send('disposition', [true, uint(delivery.id), null, true, outcome])
    }
    host.container.release(delivery.reservedBytes)
    host.unsettled(-heldBytes)
  }

  #giveCredit(): void {
    if (this.terminus === undefined) return
    this.#credit = CREDIT
    const counts = [this.handle, this.#deliveryCount, CREDIT].map(uint)
    this.host.sendFlow(...counts, null, false, false)
  }
}
