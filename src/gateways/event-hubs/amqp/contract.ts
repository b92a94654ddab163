// What the connections of AMQP ask of the service behind them, and what they offer it.
import type { AmqpError } from './amqp-error.ts'
import type { Value } from './values.ts'

/** What a client asks for when it attaches a link. */
export interface Attachment {
  /** The same for the links of one session. */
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
  /** Called in the order of the messages. Each is accepted when this resolves, or else rejected. */
  take(message: Buffer, format: number): Promise<void>
}

/** Has the messages that a client receives on a link. */
export interface Source extends Terminus {
  /** Called when `Sender.maySend` or `Sender.isDraining` may have become true. */
  wake(): void
}

/** A link, as its source uses it. */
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

/** The service, for one connection. What its methods throw is passed through `refusalOf`. */
export interface Container {
  /** Until it is true, the connection has little memory, few links and little time. */
  readonly isLoggedIn: boolean
  /** Checks the login of SASL's PLAIN. */
  logIn(username: string, password: string): Promise<boolean>
  openTarget(attachment: Attachment): Promise<Target>
  openSource(attachment: Attachment, sender: Sender): Promise<Source>
  /** Counts memory against a limit that all connections share. Returns false if there is no room. */
  reserve(bytes: number): boolean
  release(bytes: number): void
  /** Called every second. If it throws, the connection is closed with that error. */
  check(): void
  refusalOf(error: unknown): AmqpError
}
