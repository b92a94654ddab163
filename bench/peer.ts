import net from 'node:net'

/** A raw connection that sends prebuilt frames and delivers complete answers. */
export class Peer {
  /** State of the load: the frame to send, and the due times of unanswered requests. */
  frame: Buffer = nothing
  readonly sentAt: number[] = []
  fetchOffset = 0
  readonly #socket: net.Socket
  readonly #onResponse: (peer: Peer, response: Buffer) => void
  /** Buffer for responses that need more than one read; reused. */
  #big: Buffer = nothing
  #bigFilled = 0
  /** Length of the response being received in `#big`, or 0. */
  #bigSize = 0
  readonly #head = Buffer.alloc(4)
  #headFilled = 0

  private constructor(
    address: { host: string; port: number },
    onResponse: (peer: Peer, response: Buffer) => void,
  ) {
    this.#onResponse = onResponse
    this.#socket = net.connect({
      ...address,
      onread: {
        buffer: () =>
          this.#bigSize > 0 ? this.#big.subarray(this.#bigFilled, this.#bigSize) : scratch,
        callback: (length) => {
          if (this.#bigSize > 0) this.#bigGrew(length)
          else this.#received(length)
          return true
        },
      },
    })
    this.#socket.setNoDelay(true)
  }

  /**
   * Connects to a server. `answer` is valid only during the callback: all connections of the
   * process share one read buffer.
   */
  static connect(
    address: { host: string; port: number },
    onResponse: (peer: Peer, response: Buffer) => void,
  ): Promise<Peer> {
    return new Promise((resolve, reject) => {
      const peer = new Peer(address, onResponse)
      const socket = peer.#socket
      socket.once('error', reject)
      socket.once('connect', () => {
        socket.off('error', reject)
        socket.on('error', (error) => {
          throw error
        })
        socket.on('end', () => {
          throw new Error('the server closed the connection')
        })
        resolve(peer)
      })
    })
  }

  send(frame: Buffer): void {
    this.#socket.write(frame)
  }

  /** Closes with a reset, so that thousands of connections do not leave ports in TIME_WAIT. */
  close(): void {
    this.#socket.removeAllListeners('error')
    this.#socket.removeAllListeners('end')
    this.#socket.on('error', () => this.#socket.destroy())
    this.#socket.resetAndDestroy()
  }

  #received(length: number): void {
    let position = 0
    while (position < length) {
      if (this.#headFilled === 0 && length - position >= 4) {
        const size = 4 + scratch.readInt32BE(position)
        if (size <= length - position) {
          this.#onResponse(this, scratch.subarray(position, position + size))
          position += size
          continue
        }
      }
      this.#head[this.#headFilled++] = scratch[position++]!
      if (this.#headFilled < 4) continue
      this.#beginBig()
      // The response is incomplete, so the rest of this read belongs to it.
      const taken = Math.min(this.#bigSize - 4, length - position)
      scratch.copy(this.#big, 4, position, position + taken)
      position += taken
      this.#bigGrew(taken)
    }
  }

  #beginBig(): void {
    this.#headFilled = 0
    this.#bigSize = 4 + this.#head.readInt32BE(0)
    if (this.#big.length < this.#bigSize) this.#big = Buffer.allocUnsafe(this.#bigSize)
    this.#head.copy(this.#big)
    this.#bigFilled = 4
  }

  #bigGrew(length: number): void {
    this.#bigFilled += length
    if (this.#bigFilled < this.#bigSize) return
    const response = this.#big.subarray(0, this.#bigSize)
    this.#bigSize = 0
    this.#onResponse(this, response)
  }
}

/** Sends one request on a connection of its own, and returns the response. */
export async function exchange(
  address: { host: string; port: number },
  frame: Buffer,
): Promise<Buffer> {
  let answered: (response: Buffer) => void = () => {}
  const response = new Promise<Buffer>((resolve) => {
    answered = resolve
  })
  const peer = await Peer.connect(address, (_, bytes) => answered(Buffer.from(bytes)))
  peer.send(frame)
  const bytes = await response
  peer.close()
  return bytes
}

const nothing = Buffer.alloc(0)
const scratch = Buffer.allocUnsafe(256 * 1024)
