import { Reason } from '../../model/reasons.ts'
import type { Link } from '../../model/sessions.ts'

export interface Outgoing {
  readonly topic: string
  readonly payload: Buffer
  /** With one, the QoS is 1. */
  readonly packetId?: number
  /** Called if the client takes no packet of this size. Without it, the connection ends. */
  readonly tooLarge?: () => void
}

const TOO_LARGE = "a message exceeds the device's Maximum Packet Size"
const MAX_WAITING_BYTES = 4 * 1024 * 1024
/** Roughly what the objects of a waiting message take. */
const OVERHEAD_BYTES = 256

/** What waits for a device that reads slowly. */
export class Outbox {
  readonly #link: Link
  readonly #waiting: Outgoing[] = []
  #bytes = 0

  constructor(link: Link) {
    this.#link = link
  }

  /** Returns false, and drops the message, if too much is waiting. */
  add(outgoing: Outgoing): boolean {
    if (this.#bytes > MAX_WAITING_BYTES) return false
    this.#waiting.push(outgoing)
    this.#bytes += sizeOf(outgoing)
    this.flush()
    return true
  }

  flush(): void {
    while (this.#link.canTakeMore) {
      const outgoing = this.#waiting.shift()
      if (outgoing === undefined) return
      this.#bytes -= sizeOf(outgoing)
      const { topic, payload, packetId = 0, tooLarge } = outgoing
      const qos = packetId === 0 ? 0 : 1
      const isSent = this.#link.publish({
        message: { topic, payload, qos, retain: false },
        qos,
        retain: false,
        dup: false,
        packetId,
        subscriptionIds: [],
        expirySeconds: undefined,
      })
      if (isSent) continue
      if (tooLarge !== undefined) tooLarge()
      else this.#link.disconnect(Reason.packetTooLarge, TOO_LARGE)
    }
  }
}

function sizeOf({ topic, payload }: Outgoing): number {
  return OVERHEAD_BYTES + topic.length + payload.length
}
