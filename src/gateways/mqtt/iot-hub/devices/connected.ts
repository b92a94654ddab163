import type { Twin } from '../state/stored.ts'
import type { Outgoing } from './outbox.ts'

/** A device on this node, as the parts of the hub see it. */
export interface ConnectedDevice {
  /** Sends a message if the device has subscribed to its topic, and returns whether it has. */
  offer(outgoing: Outgoing): boolean
  commandArrived(): void
  twinChanged(twin: Twin): void
  /** Disconnects the device if it was deleted or disabled, or its key was replaced. */
  checkDevice(): void
  /** Disconnects the device if another connection has its session. */
  checkSession(): void
  disconnect(reason: number, text: string): void
}
