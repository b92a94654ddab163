import { Reason, Violation } from '../model/reasons.ts'

/** The Receive Maximum is high, since MQTT.js ignores it and sends PUBRELs after a whole burst. */
export const RECEIVE_MAXIMUM = 30_000

/**
 * The exchanges of QoS 2 that a client has begun and not completed. Messages of QoS 1 need no
 * count: long before the maximum, the client is not read until they are answered.
 */
export class OpenExchanges {
  readonly #ids = new Set<number>()

  /** Notes a new exchange. Throws `Violation` if it exceeds the Receive Maximum. */
  begin(packetId: number): void {
    if (this.#ids.add(packetId).size <= RECEIVE_MAXIMUM) return
    const text = `more than ${RECEIVE_MAXIMUM} messages of QoS 2 are not released`
    throw new Violation(Reason.receiveMaximumExceeded, text)
  }

  end(packetId: number): void {
    this.#ids.delete(packetId)
  }
}
