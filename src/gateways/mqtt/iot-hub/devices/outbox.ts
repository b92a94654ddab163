import { Reason } from '../../model/reasons.ts'
import type { Link } from '../../model/sessions.ts'

export interface Outgoing {
  readonly topic: string
  readonly payload: Buffer
  /** A message with a packet id is sent with QoS 1, and one without with QoS 0. */
  readonly packetId?: number
  /** Called if the packet is too large for the client. By default, the connection then ends. */
  readonly tooLarge?: () => void
}

const TOO_LARGE = "a message exceeds the device's Maximum Packet Size"
const MAX_WAITING_BYTES = 4 * 1024 * 1024
/** An estimate of the memory that a waiting message takes besides its topic and payload. */
const OVERHEAD_BYTES = 256

/** The queue of messages that wait for a device that reads slowly. */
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
