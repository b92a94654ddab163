import { malformedError, protocolError, Reason, Violation } from '../model/reasons.ts'
import { readPacket } from './decode.ts'
import { readConnect, readVersion } from './decode-connect.ts'
import { FieldReader } from './field-reader.ts'
import { type ClientPacket, Type, type Version } from './packets.ts'

const NOTHING = Buffer.alloc(0)

/**
 * Turns the bytes of one client into packets. It takes memory only for bytes that have arrived and
 * are not read yet, whatever size a packet announces.
 */
export class PacketReader {
  /** The version is set as soon as CONNECT has named it, even if its rest is malformed. */
  version: Version | undefined
  /** The size of the packet that `next` has returned last, or that it waits for. */
  packetBytes = 0
  readonly #maxPacketBytes: number
  #bytes: Buffer = NOTHING
  #start = 0
  #end = 0
  #isBorrowed = false
  #isBridge = false

  constructor(maxPacketBytes: number) {
    this.#maxPacketBytes = maxPacketBytes
  }

  /** The size of the reader's own buffer. It is valid after `keep`. */
  get heldBytes(): number {
    return this.#bytes.length
  }

  /** Adds the first `length` bytes of `source`, which must not change until `keep`. */
  push(source: Buffer, length: number): void {
    const unread = this.#end - this.#start
    if (unread === 0) {
      this.#use(source, length)
      this.#isBorrowed = true
      return
    }
    if (this.#isBorrowed || this.#end + length > this.#bytes.length) {
      this.#moveTo(Math.max(unread + length, Math.min(2 * (unread + length), this.packetBytes)))
    }
    this.#end += source.copy(this.#bytes, this.#end, 0, length)
  }

  /** Copies the unread bytes out of the pushed buffer, and frees those that have been read. */
  keep(): void {
    const unread = this.#end - this.#start
    if (unread === 0) this.clear()
    else if (this.#isBorrowed || this.#start > unread) this.#moveTo(unread)
  }

  clear(): void {
    this.#use(NOTHING, 0)
  }

  /** Returns undefined if no packet is complete. Throws `Violation`, and is then of no more use. */
  next(): ClientPacket | undefined {
    const bytes = this.#bytes
    const start = this.#start
    if (start === this.#end) return undefined
    const first = bytes[start]!
    if (this.version === undefined && first !== Type.connect << 4) {
      throw protocolError('the first packet is not CONNECT')
    }
    let body = start + 1
    let length = 0
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      if (shift === 28) throw malformedError('the Remaining Length has more than four bytes')
      if (body === this.#end) return undefined
      byte = bytes[body++]!
      length |= (byte & 0x7f) << shift
      // Only MQTT 5 forbids a padded length, and some small clients always write two bytes.
      if (byte === 0 && shift > 0 && this.version === 5) {
        throw malformedError('the Remaining Length has more bytes than it needs')
      }
    }
    this.packetBytes = body - start + length
    if (this.packetBytes > this.#maxPacketBytes) {
      const text = `a packet of ${this.packetBytes} bytes is larger than ottla.mqtt.max.packet.bytes (${this.#maxPacketBytes})`
      throw new Violation(Reason.packetTooLarge, text)
    }
    if (body + length > this.#end) return undefined
    this.#start = body + length
    return this.#read(first, new FieldReader(bytes, body, body + length))
  }

  #read(first: number, reader: FieldReader): ClientPacket {
    let packet: ClientPacket
    if (this.version === undefined) {
      const { version, isBridge } = readVersion(reader)
      this.version = version
      this.#isBridge = isBridge
      packet = readConnect(reader, version)
    } else packet = readPacket(first, reader, this.version, this.#isBridge)
    if (reader.left > 0) throw malformedError('a packet has bytes after its last field')
    return packet
  }

  #moveTo(capacity: number): void {
    const own = Buffer.allocUnsafeSlow(capacity)
    this.#use(own, this.#bytes.copy(own, 0, this.#start, this.#end))
  }

  #use(bytes: Buffer, length: number): void {
    this.#bytes = bytes
    this.#start = 0
    this.#end = length
    this.#isBorrowed = false
  }
}
