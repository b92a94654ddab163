import type { Chunk } from '#protocol'

export interface SocketAddresses {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localAddress: string
  readonly localPort: number
}

/** The kernel's buffer for the bytes that a socket has received. */
export interface ReceiveBuffer {
  readonly bytes: number
  /** The largest size that can be set. The kernel's own tuning may exceed it. */
  readonly maxSetBytes: number
}

/** An ordered byte stream. Reading begins with `start`. */
export interface Socket {
  readonly addresses: SocketAddresses
  /**
   * Verified certificate of the other end, in DER. With TLS, available from the first received byte
   * on.
   */
  readonly peerCertificate: Buffer | undefined
  start(receiver: SocketReceiver): void
  /** Stops and resumes reading. No bytes are delivered during a pause, or from within `resume`. */
  pause(): void
  resume(): void
  /** Set while reading waits for the scheduler after a large read. Bytes may be unread then. */
  readonly readTurn?: Promise<void> | undefined
  /** Has TCP acknowledge the received bytes at once, where the system allows that. */
  acknowledge?(): void
  /** Limits the bytes that wait in the kernel to be sent, where the system allows that. */
  limitUnsent?(bytes: number): void
  /** Returns undefined if the system does not tell. */
  receiveBuffer?(): ReceiveBuffer | undefined
  /** Gives the receive buffer a size, which the kernel then no longer tunes. */
  setReceiveBuffer?(bytes: number): void
  /**
   * Queues the chunks in order, if possible with one system call. They belong to the socket until
   * `taken` is called, when the kernel has accepted all of them. If the connection ends before
   * that, `taken` is never called. Files may be closed after the call.
   */
  write(chunks: readonly Chunk[], taken?: () => void): void
  /** Whether parts of files are sent without reading them into this process. */
  readonly sendsFiles: boolean
  /** The number of bytes that are queued, and not yet accepted by the kernel. */
  readonly queuedBytes: number
  /** The part of `queuedBytes` that is in files, and takes no memory. */
  readonly queuedFileBytes: number
  /**
   * Changes whenever the kernel accepts queued bytes, which distinguishes a slow reader from one
   * that does not read.
   */
  readonly writeProgress: number
  /** Closes the connection after sending the queued bytes. */
  end(): void
  /** Closes the connection at once and drops the queued bytes. */
  destroy(): void
}

export interface SocketReceiver {
  /**
   * Returns a buffer with free space for the next bytes. Called before every read, so the receiver
   * can have a large frame read directly into its own buffer. That may be as early as the end of
   * the read before it.
   */
  readTarget(): Buffer
  /**
   * Called when `length` bytes have arrived at the start of the buffer that `readTarget` last
   * returned.
   */
  received(length: number): void
  /**
   * Called when the kernel has accepted all queued bytes. Guaranteed only after `queuedBytes` has
   * exceeded 64 KiB; below that it depends on the implementation.
   */
  drained(): void
  /**
   * Called when the peer has ended its side. If the receiver has this method, a socket that
   * supports half-open connections stays writable until `end`. Other sockets just close.
   */
  peerEnded?(): void
  /**
   * Called once, whichever side closed the connection. A failed TLS handshake is reported as
   * `TlsError`.
   */
  closed(error: Error | undefined): void
}
