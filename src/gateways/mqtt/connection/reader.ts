import type { Socket, SocketReceiver } from '../../../env/env.ts'
import { Reason, Violation } from '../model/reasons.ts'
import { PacketReader } from '../packets/packet-reader.ts'
import type { ClientPacket, Version } from '../packets/packets.ts'
import type { ConnectionContext } from './context.ts'
import type { Uploader } from './memory.ts'

/** The reasons for which reading from a client is paused, as bit flags. */
export const Hold = {
  /** The client's CONNECT is not answered yet. */
  login: 1,
  /** The client has had its turn, and other clients come first. */
  turn: 2,
  /** Too many of the client's packets wait to be stored. */
  log: 4,
  quota: 8,
  /** There is no memory for the rest of the client's packet. */
  memory: 16,
  /** The client does not read its answers. */
  answers: 32,
  /** The client's last SUBSCRIBE or UNSUBSCRIBE is still being handled, piece by piece. */
  pieces: 64,
  shutdown: 128,
} as const

/** All connections read into this buffer and copy what they keep, so idle ones need none. */
const READ_BUFFER = Buffer.allocUnsafeSlow(16 * 1024)
/** How many packets of a client are read in one turn. A large one counts as several. */
const TURN = 256
const BYTES_PER_PACKET = 1_024
const PACKETS_PER_FILTER = 4
const MEMORY_RETRY_MS = 50

export interface ReaderListener {
  packet(packet: ClientPacket, sizeBytes: number): void
  failed(error: unknown): void
  socketClosed(): void
  /** No more bytes will come, and all packets are handed over or discarded. */
  ended(): void
}

/** Reads the packets of one client, in turns with the others, while nothing holds it back. */
export class ConnectionReader implements SocketReceiver, Uploader {
  /** Counts the bytes that have arrived after `stop`. */
  discardedBytes = 0
  readonly #socket: Socket
  readonly #context: ConnectionContext
  readonly #listener: ReaderListener
  readonly #packets: PacketReader
  #heardMs: number
  #holds = 0
  #turnLeft = TURN
  #isUploading = false
  #isAtEnd = false
  #isStopped = false

  constructor(socket: Socket, context: ConnectionContext, listener: ReaderListener) {
    this.#socket = socket
    this.#context = context
    this.#listener = listener
    this.#packets = new PacketReader(context.settings.maxPacketBytes)
    this.#heardMs = context.clock.monotonicMs()
  }

  get version(): Version | undefined {
    return this.#packets.version
  }

  /** How long the client has been silent. A pause counts only if unread answers caused it. */
  get silentMs(): number {
    if ((this.#holds & ~Hold.answers) !== 0) return 0
    return this.#context.clock.monotonicMs() - this.#heardMs
  }

  hold(why: number): void {
    if (this.#isStopped) return
    this.#holds |= why
    this.#socket.pause()
  }

  /** Removes a reason for pausing. Reading goes on later, never within this call. */
  release(why: number): void {
    if ((this.#holds & why) === 0) return
    this.#holds = (this.#holds & ~why) | Hold.turn
    this.#context.reads.add(() => this.#takeTurn())
  }

  /** Discards all further bytes. Leaving them unread would reset the TCP connection. */
  stop(): void {
    this.#isStopped = true
    this.#holds = 0
    this.#packets.clear()
    this.#endUpload()
    this.#socket.resume()
  }

  readTarget(): Buffer {
    return READ_BUFFER
  }

  received(length: number): void {
    const { clock, counters } = this.#context
    this.#heardMs = clock.monotonicMs()
    counters.receivedBytes += length
    if (this.#isStopped) this.discardedBytes += length
    else {
      this.#packets.push(READ_BUFFER, length)
      this.#read()
    }
  }

  /** Does nothing, because `ConnectionWriter` learns of this from the callbacks of its writes. */
  drained(): void {}

  peerEnded(): void {
    this.#isAtEnd = true
    if (this.#isStopped) this.#listener.ended()
    else this.#read()
  }

  closed(): void {
    this.#isAtEnd = true
    this.#listener.socketClosed()
    this.release(Hold.answers | Hold.memory)
    this.#read()
  }

  tooSlow(): void {
    const text = 'a large packet arrives too slowly, and other clients wait for its memory'
    this.#listener.failed(new Violation(Reason.serverBusy, text))
  }

  #takeTurn(): void {
    this.#holds &= ~Hold.turn
    this.#turnLeft = TURN
    this.#heardMs = this.#context.clock.monotonicMs()
    this.#read()
    if (this.#holds === 0) this.#socket.resume()
  }

  #read(): void {
    const packets = this.#packets
    try {
      while (this.#holds === 0 && !this.#isStopped) {
        const packet = packets.next()
        if (packet === undefined) break
        this.#endUpload()
        this.#turnLeft -= weightOf(packet) + Math.floor(packets.packetBytes / BYTES_PER_PACKET)
        this.#listener.packet(packet, packets.packetBytes)
        if (this.#turnLeft > 0) continue
        this.hold(Hold.turn)
        this.release(Hold.turn)
      }
    } catch (error) {
      this.#listener.failed(error)
    }
    packets.keep()
    if (this.#holds !== 0 || this.#isStopped) return
    if (this.#isAtEnd) this.#listener.ended()
    else if (packets.heldBytes > READ_BUFFER.length) this.#countUpload()
  }

  #countUpload(): void {
    const { memory, clock } = this.#context
    this.#isUploading = true
    if (memory.holds(this, this.#packets.heldBytes)) return
    this.hold(Hold.memory)
    clock.after(MEMORY_RETRY_MS, () => this.release(Hold.memory))
  }

  #endUpload(): void {
    if (this.#isUploading) this.#context.memory.release(this)
    this.#isUploading = false
  }
}

function weightOf(packet: ClientPacket): number {
  if (packet.type === 'subscribe') return PACKETS_PER_FILTER * packet.subscriptions.length
  return packet.type === 'unsubscribe' ? PACKETS_PER_FILTER * packet.filters.length : 1
}
