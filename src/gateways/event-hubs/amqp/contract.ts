// These are the interfaces between the AMQP protocol layer and the service behind it.
import type { AmqpError } from './amqp-error.ts'
import type { Value } from './values.ts'

/** What a client asks for when it attaches a link. */
export interface Attachment {
  /** The channel of the link's session. */
  readonly channel: number
  /** The address of our end of the link. */
  readonly address: string
  /** The address of the client's end. */
  readonly clientAddress: string | undefined
  readonly filters: Value | undefined
  readonly properties: Value | undefined
  readonly desiredCapabilities: readonly string[]
}

interface Terminus {
  /** Called every second. If it throws, the link is detached with that error. */
  check?(): void
  /** Called once, whichever side has ended the link. */
  detached?(): void
}

/** Takes the messages that a client sends on a link. */
export interface Target extends Terminus {
  readonly maxMessageBytes: number
  /** Called for each message in order. The message is accepted if this resolves, else rejected. */
  take(message: Buffer, format: number): Promise<void>
}

/** Supplies the messages that a client receives on a link. */
export interface Source extends Terminus {
  /** Called when `Sender.maySend` or `Sender.isDraining` may have become true. */
  wake(): void
}

/** The operations with which a `Source` sends messages on its link. */
export interface Sender {
  /** True while the client has given credit, and has read most of what it was sent. */
  readonly maySend: boolean
  /** True if the client wants to hear when there is no further message. */
  readonly isDraining: boolean
  /** True once either side has ended the link, which a client may do before it is attached. */
  readonly isDetached: boolean
  send(message: Buffer): void
  /** Gives up the credit of a link that is draining. */
  drained(): void
  detach(error: unknown): void
}

/** The service behind one connection. Errors of its methods are converted by `refusalOf`. */
export interface Container {
  /** Until this is true, the connection gets little memory, few links and little time. */
  readonly isLoggedIn: boolean
  /** Checks the login of SASL's PLAIN. */
  logIn(username: string, password: string): Promise<boolean>
  openTarget(attachment: Attachment): Promise<Target>
  openSource(attachment: Attachment, sender: Sender): Promise<Source>
  /** Counts memory against the limit of all connections. Returns false if there is no room. */
  reserve(bytes: number): boolean
  release(bytes: number): void
  /** Called every second. If it throws, the connection is closed with that error. */
  check(): void
  refusalOf(error: unknown): AmqpError
}
