import { AmqpError } from './amqp-error.ts'
import type { Attachment, Sender, Source } from './contract.ts'
import { type Flow, Link, type LinkHost } from './link.ts'
import { countOf, uint, type Value } from './values.ts'

const SETTLE_MODES = { unsettled: 0, mixed: 2 } as const

/** A link on which the client receives, as far as it has given credit. */
export class SendingLink extends Link<Source> implements Sender {
  readonly #isSettled: boolean
  #deliveryCount = 0
  #credit = 0
  #drain = false

  constructor(host: LinkHost, handle: number, fields: readonly Value[]) {
    super(host, handle, fields)
    this.#isSettled = countOf(fields[3], SETTLE_MODES.mixed) !== SETTLE_MODES.unsettled
  }

  get maySend(): boolean {
    return this.terminus !== undefined && this.#credit > 0 && this.host.hasRoom()
  }

  get isDraining(): boolean {
    return this.#drain && this.#credit > 0
  }

  send(message: Buffer): void {
    this.host.deliver(this.handle, message, this.#isSettled)
    this.#use(1)
  }

  drained(): void {
    if (this.isDraining && this.maySend) this.#use(this.#credit)
  }

  flow({ deliveryCount, credit, drain, echo }: Flow): void {
    if (credit !== undefined && credit !== null) {
      const onTheWay = (this.#deliveryCount - countOf(deliveryCount, 0)) | 0
      this.#credit = Math.max(0, countOf(credit) - Math.max(0, onTheWay))
    }
    this.#drain = drain
    if (echo || (drain && this.#credit === 0)) this.#sendFlow()
    this.wake()
  }

  transfer(): void {
    throw new AmqpError('amqp:illegal-state', 'A receiver has sent a message.')
  }

  wake(): void {
    this.terminus?.wake()
  }

  protected open(attachment: Attachment): Promise<Source> {
    return this.host.container.openSource(attachment, this)
  }

  #use(credit: number): void {
    this.#deliveryCount = (this.#deliveryCount + credit) >>> 0
    this.#credit -= credit
    if (this.#drain && this.#credit === 0) this.#sendFlow()
  }

  #sendFlow(): void {
    if (this.terminus === undefined) return
    const counts = [this.handle, this.#deliveryCount, this.#credit].map(uint)
    this.host.sendFlow(...counts, null, this.#drain, false)
  }
}
