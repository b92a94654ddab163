import type { Clock, Socket } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'
import { AmqpError } from './amqp-error.ts'
import { Encoder, LIST } from './encoder.ts'
import { describeValue, symbol, type Value } from './values.ts'

/** This is the frame size of Azure Event Hubs. */
export const MAX_FRAME_BYTES = 65_536
/** The size of a protocol header, and of the header of a frame. */
const HEADER_BYTES = 8
/** While this much output waits, no further message is begun. */
const FULL_BYTES = 256 * 1024
/** While this much output waits, reading pauses too, since most frames ask for an answer. */
const OVERFULL_BYTES = 4 * 1024 * 1024
const TURN_MS = 5
const MAX_DESCRIPTION_LENGTH = 400
const EMPTY = Buffer.alloc(0)

/** Each performative is sent with all its fields, since the SDK for Python indexes them. */
const FIELD_COUNTS = {
  open: 10,
  begin: 8,
  attach: 14,
  flow: 11,
  transfer: 11,
  disposition: 6,
  detach: 3,
  end: 1,
  close: 1,
  'sasl-mechanisms': 1,
  'sasl-outcome': 2,
} as const

export type Performative = keyof typeof FIELD_COUNTS

/** All connections read into this one buffer, and copy out what has arrived. */
const arriving = Buffer.allocUnsafeSlow(256 * 1024)

export interface TransportListener {
  /** What comes next: a protocol header, a frame, or nothing until `goOn` is called. */
  expects(): 'header' | 'frame' | undefined
  header(bytes: Buffer): void
  frame(channel: number, body: Buffer): void
  /** Called with errors of the framing, and with those that `header` and `frame` throw. */
  failed(error: unknown): void
  /** Called when `isFull` may have become false. */
  drained(): void
  closed(): void
}

/** Converts between a socket's bytes and frames. Frames sent in one tick share a write. */
export class Transport {
  /** The time of the last read, on the monotonic clock. */
  lastReadMs: number
  lastWriteMs: number
  readonly #socket: Socket
  readonly #clock: Clock
  readonly #listener: TransportListener
  readonly #output = new Encoder()
  /** What has arrived and is not handled yet. */
  #input: Buffer[] = []
  #inputBytes = 0
  #neededBytes = HEADER_BYTES
  /** How long this connection has worked since it last yielded to the event loop. */
  #busyMs = 0
  #isYielding = false
  #isPaused = false

  constructor(socket: Socket, clock: Clock, listener: TransportListener) {
    this.#socket = socket
    this.#clock = clock
    this.#listener = listener
    this.lastReadMs = this.lastWriteMs = clock.monotonicMs()
  }

  start(): void {
    this.#socket.start({
      readTarget: () => arriving,
      received: (length) => {
        this.lastReadMs = this.#clock.monotonicMs()
        this.#input.push(Buffer.from(arriving.subarray(0, length)))
        this.#inputBytes += length
        this.#read()
      },
      drained: () => this.#drained(),
      closed: () => this.#listener.closed(),
    })
  }

  get isFull(): boolean {
    return this.#waitingBytes >= FULL_BYTES
  }

  get #waitingBytes(): number {
    return this.#socket.queuedBytes + this.#output.length
  }

  /** Resumes reading, if the listener expects input again. */
  goOn(): void {
    if (this.#isPaused) this.#read()
  }

  send(channel: number, name: Performative, fields: readonly Value[], payload?: Buffer): void {
    const output = this.#beginOutput()
    const start = output.length
    const frameType = name.startsWith('sasl') ? 1 : 0
    output.uint32(0).uint32(0x0200_0000 | (frameType << 16) | channel)
    const count = FIELD_COUNTS[name]
    const place = output.descriptor(name).begin(LIST, count)
    for (let index = 0; index < count; index++) output.value(fields[index] ?? null)
    output.end(place).raw(payload ?? EMPTY)
    output.setUint32(start, output.length - start)
  }

  sendRaw(bytes: Buffer): void {
    this.#beginOutput().raw(bytes)
  }

  flush(): void {
    if (this.#output.length === 0) return
    this.lastWriteMs = this.#clock.monotonicMs()
    this.#socket.write([this.#output.take()])
  }

  /** Closes the socket after all output. */
  end(): void {
    this.flush()
    this.#socket.end()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  #beginOutput(): Encoder {
    if (this.#output.length > 0) return this.#output
    this.#clock.endOfTick(() => {
      this.flush()
      this.#drained()
    })
    return this.#output
  }

  #drained(): void {
    this.goOn()
    this.#listener.drained()
  }

  get #mayRead(): boolean {
    if (this.#isYielding || this.#waitingBytes >= OVERFULL_BYTES) return false
    return this.#listener.expects() !== undefined
  }

  #read(): void {
    this.#isPaused = false
    const startMs = this.#clock.monotonicMs() - this.#busyMs
    try {
      while (this.#inputBytes >= this.#neededBytes && this.#mayRead) {
        this.#readNext()
        this.#busyMs = this.#clock.monotonicMs() - startMs
        if (this.#busyMs > TURN_MS) void this.#yield()
      }
    } catch (error) {
      this.#listener.failed(error)
    }
    this.#isPaused = !this.#mayRead
    if (this.#isPaused) this.#socket.pause()
    else this.#socket.resume()
  }

  async #yield(): Promise<void> {
    this.#isYielding = true
    await othersTurn(this.#clock)
    this.#isYielding = false
    this.#busyMs = 0
    this.#read()
  }

  #readNext(): void {
    const input = this.#input.length === 1 ? this.#input[0]! : Buffer.concat(this.#input)
    const isHeader = this.#listener.expects() === 'header'
    const size = isHeader ? HEADER_BYTES : input.readUInt32BE(0)
    const bodyStart = isHeader ? HEADER_BYTES : 4 * input[4]!
    if (size > MAX_FRAME_BYTES || bodyStart < HEADER_BYTES || bodyStart > size) {
      const reason = `A frame is malformed, or has more than ${MAX_FRAME_BYTES} bytes.`
      throw new AmqpError('amqp:connection:framing-error', reason)
    }
    if (size > input.length) {
      this.#input = [input]
      this.#neededBytes = size
      return
    }
    this.#input = size < input.length ? [input.subarray(size)] : []
    this.#inputBytes -= size
    this.#neededBytes = HEADER_BYTES
    if (isHeader) this.#listener.header(input.subarray(0, size))
    else if (bodyStart < size) {
      this.#listener.frame(input.readUInt16BE(6), input.subarray(bodyStart, size))
    }
  }
}

/** Returns the field with which a performative reports an error. */
export function errorField(error: AmqpError | undefined): Value {
  if (error === undefined) return null
  const description = error.message.slice(0, MAX_DESCRIPTION_LENGTH)
  return describeValue('error', [symbol(error.condition), description, null])
}
