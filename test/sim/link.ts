import type { World } from './world.ts'

/** How long one connection sends before the next gets its turn. */
const TURN_MS = 25

interface Packet {
  readonly sizeBytes: number
  readonly sent: () => void
}

/** A link of limited speed. The connections that use it take turns, as TCP's do. */
export class Link {
  carriedBytes = 0
  readonly #world: World
  readonly #bytesPerMs: number
  /** The packets that wait, by connection. The first connection has the next turn. */
  readonly #waiting = new Map<object, Packet[]>()
  #isBusy = false

  constructor(world: World, megabits: number) {
    this.#world = world
    this.#bytesPerMs = megabits * 125
  }

  get packetBytes(): number {
    return Math.min(64 * 1024, Math.ceil(TURN_MS * this.#bytesPerMs))
  }

  send(connection: object, sizeBytes: number, sent: () => void): void {
    const packets = this.#waiting.get(connection) ?? []
    packets.push({ sizeBytes, sent })
    this.#waiting.set(connection, packets)
    if (!this.#isBusy) this.#next()
  }

  /** Drops what a closed connection has not sent yet. */
  forget(connection: object): void {
    this.#waiting.delete(connection)
  }

  #next(): void {
    const [connection, packets] = this.#waiting.entries().next().value ?? []
    this.#isBusy = packets !== undefined
    if (connection === undefined || packets === undefined) return
    const { sizeBytes, sent } = packets.shift()!
    this.#waiting.delete(connection)
    if (packets.length > 0) this.#waiting.set(connection, packets)
    this.#world.schedule(sizeBytes / this.#bytesPerMs, 'a link carries', () => {
      this.carriedBytes += sizeBytes
      sent()
      this.#next()
    })
  }
}
