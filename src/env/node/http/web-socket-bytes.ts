/**
 * The WebSocket server for MQTT and AMQP, which are streams of bytes. It cannot use `ws`, which
 * holds each message until it is whole. A message may have any number of packets, so no limit of
 * its size fits, and its bytes would escape the memory limits that the gateways apply to a socket.
 */
import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { type Chunk, inMemory } from '#protocol'
import type {
  HttpResponse,
  Socket,
  SocketAddresses,
  SocketReceiver,
  WebSocketBytesAcceptor,
} from '../../env.ts'
import { addressesOf } from '../net/network.ts'
import { NodeSocket } from '../net/network-socket.ts'
import { plain } from './http-response.ts'
import { CLOSE_CODE, FrameReader, frameHeader, OPCODE } from './web-socket-frames.ts'

const KEY = /^[+/0-9A-Za-z]{22}==$/
const KEY_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11'
const VERSION = '13'
/** Pings go unanswered once this many bytes are queued, or pongs would pile up unread. */
const MAX_QUEUED_FOR_PONG = 64 * 1024

/** The read buffer that all connections share. Its content is parsed or copied at once. */
const arriving = Buffer.allocUnsafeSlow(64 * 1024)

/** Completes the handshake of a WebSocket, or returns the response that refuses it. */
export function acceptBytes(
  { headers, socket }: IncomingMessage,
  certificate: Buffer | undefined,
  acceptor: WebSocketBytesAcceptor,
): HttpResponse | undefined {
  const key = headers['sec-websocket-key'] ?? ''
  if (!KEY.test(key)) return plain(400, 'Sec-WebSocket-Key is missing or invalid\n')
  if (headers['sec-websocket-version'] !== VERSION) {
    return { status: 426, headers: { 'sec-websocket-version': VERSION }, body: '' }
  }
  const offered = headers['sec-websocket-protocol']?.split(',').map((name) => name.trim())
  const chosen = acceptor.subprotocols.find((name) => offered?.includes(name))
  if (offered !== undefined && chosen === undefined) {
    return plain(400, `the subprotocol must be ${acceptor.subprotocols.join(' or ')}\n`)
  }
  if (socket.destroyed) return undefined
  const lines = [
    'HTTP/1.1 101 Switching Protocols',
    'Upgrade: websocket',
    'Connection: Upgrade',
    `Sec-WebSocket-Accept: ${createHash('sha1').update(`${key}${KEY_SUFFIX}`).digest('base64')}`,
    ...(chosen === undefined ? [] : [`Sec-WebSocket-Protocol: ${chosen}`]),
  ]
  socket.setTimeout(0).write(`${lines.join('\r\n')}\r\n\r\n`)
  const source = { addresses: addressesOf(socket), socket, reading: 'user buffer' } as const
  acceptor.open(new WebSocketBytes(new NodeSocket(source, certificate)))
  return undefined
}

/** The binary messages of a WebSocket as one stream of bytes. */
class WebSocketBytes implements Socket {
  readonly addresses: SocketAddresses
  readonly peerCertificate: Buffer | undefined
  readonly sendsFiles = false
  readonly queuedFileBytes = 0
  readonly #socket: Socket
  #frames: FrameReader | undefined
  /** The bytes that were read, but not yet delivered, when the receiver paused. */
  #held: Buffer | undefined
  #isPaused = false
  #isOver = false

  constructor(socket: Socket) {
    this.addresses = socket.addresses
    this.peerCertificate = socket.peerCertificate
    this.#socket = socket
  }

  start(receiver: SocketReceiver): void {
    this.#frames = new FrameReader({
      readTarget: () => receiver.readTarget(),
      received: (length) => receiver.received(length),
      control: (opcode, payload) => this.#control(opcode, payload),
      refused: (code) => this.#close(code),
    })
    this.#socket.start({
      readTarget: () => arriving,
      received: (length) => this.#read(arriving, length),
      drained: () => receiver.drained(),
      closed: (error) => {
        this.#isOver = true
        receiver.closed(error)
      },
    })
  }

  pause(): void {
    this.#isPaused = true
    this.#socket.pause()
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    if (this.#held === undefined) this.#socket.resume()
    else process.nextTick(() => this.#readHeld())
  }

  write(chunks: readonly Chunk[], taken?: () => void): void {
    const buffers = chunks.map(inMemory)
    const length = buffers.reduce((sum, each) => sum + each.length, 0)
    this.#socket.write([frameHeader(OPCODE.binary, length), ...buffers], taken)
  }

  get queuedBytes(): number {
    return this.#socket.queuedBytes
  }

  get writeProgress(): number {
    return this.#socket.writeProgress
  }

  end(): void {
    this.#close(CLOSE_CODE.normal)
  }

  destroy(): void {
    this.#isOver = true
    this.#socket.destroy()
  }

  #read(bytes: Buffer, end: number): void {
    const frames = this.#frames
    let at = 0
    while (frames !== undefined && at < end && !this.#isOver) {
      if (this.#isPaused) {
        const rest = bytes.subarray(at, end)
        this.#held = bytes === arriving ? Buffer.from(rest) : rest
        return
      }
      at = frames.step(bytes, at, end)
    }
  }

  #readHeld(): void {
    const held = this.#held
    if (held === undefined || this.#isPaused) return
    this.#held = undefined
    this.#read(held, held.length)
    if (!this.#isPaused) this.#socket.resume()
  }

  #control(opcode: number, payload: Buffer): void {
    if (opcode === OPCODE.close) this.end()
    else if (opcode === OPCODE.ping && this.queuedBytes < MAX_QUEUED_FOR_PONG) {
      this.#socket.write([frameHeader(OPCODE.pong, payload.length), payload])
    }
  }

  #close(code: number): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#socket.write([frameHeader(OPCODE.close, 2), Buffer.of(code >> 8, code & 0xff)])
    this.#socket.end()
  }
}
