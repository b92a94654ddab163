import type { Socket } from './socket.ts'

/**
 * A connection beyond one of them is closed, if possible after a 408, 431 or 503. With HTTP/2, a
 * request beyond a time limit is reset, and the others go on.
 */
export interface HttpLimits {
  readonly maxConnections: number
  readonly maxConnectionsPerAddress: number
  /** Of the request line and all headers. */
  readonly maxHeaderBytes: number
  /** For a whole request, with its body. */
  readonly receiveTimeoutMs: number
  /** For its headers, and for a TLS handshake. Default: `receiveTimeoutMs`. */
  readonly headersTimeoutMs?: number
  /** With `receivesStream`, a request has this limit instead: on silence in its body. */
  readonly receiveIdleMs: number
  /** How long a client may leave a response unread. */
  readonly sendTimeoutMs: number
  /**
   * Requests at a time on a connection with HTTP/2. Clients hold back more without an error, so it
   * must exceed the port's own limit on requests that last. Only those take places beyond the
   * default of 1,000.
   */
  readonly maxStreams?: number
  /** What a client may send of each before its handler reads. Default: 1 MiB. */
  readonly streamWindowBytes?: number
  /** How long a connection stays open without a request. Default: 5 minutes. */
  readonly idleMs?: number
}

export interface HttpRequest {
  readonly method: string
  /** Without the query, and still percent-encoded. */
  readonly path: string
  readonly query: URLSearchParams
  /** The query as it was sent, still percent-encoded. */
  readonly search?: string
  readonly isHttp2: boolean
  /** `name` is in lower case. With HTTP/2, `host` gives `:authority`. */
  header(name: string): string | undefined
  /**
   * Names and values in turn, as they were sent, with a character for each byte. With HTTP/2, they
   * include `:authority` and the like, and mostly no `host`.
   */
  readonly rawHeaders: readonly string[]
  /** The client's certificate in DER, if it has one that was verified. */
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
  /** With HTTP/2: the size of headers or trailers that the client accepts. */
  readonly acceptedHeaderBytes?: number | undefined
  /**
   * Can be read once, as it arrives. Throws `NetworkError` if the client does not complete it. What
   * is left when the response is sent is discarded.
   */
  readonly body: AsyncIterable<Buffer>
  /** True once all of the body has arrived. */
  readonly isComplete: boolean
  /** Calls `run` once the response is complete or the client has left; at once if that is so. */
  onClose(run: () => void): void
}

export interface HttpResponse {
  readonly status: number
  /** With names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  /** A stream is read no faster than the client takes it, and is ended when the client leaves. */
  readonly body: string | Buffer | AsyncIterable<string | Buffer>
  /** Sent after `body`, with HTTP/2 only. Without them, an empty body ends with the headers. */
  readonly trailers?: HttpResponse['headers'] | undefined
  /**
   * For a streamed body that reads the request's as it goes: until the response ends, the request
   * may take any time, within `receiveIdleMs`. Such a response must begin without reading it.
   */
  readonly receivesStream?: boolean | undefined
  /**
   * In place of `body`, for a writer that must know what waits to be sent. Called when the headers
   * are sent; not for HEAD, nor if the client has left.
   */
  readonly stream?: ((stream: HttpStream) => HttpStreamListener) | undefined
  /** Accepts the request if it asks for a WebSocket. Otherwise the rest of the response is sent. */
  readonly webSocket?: WebSocketAcceptor | undefined
  /** The same, for a protocol that uses the binary messages of a WebSocket as a stream of bytes. */
  readonly webSocketBytes?: WebSocketBytesAcceptor | undefined
}

/** The request's `onClose` tells of its end. `sendTimeoutMs` applies. */
export interface HttpStream {
  /** Returns false if the system has not taken everything yet; with HTTP/2, if 64 KiB wait. */
  write(chunks: readonly Buffer[]): boolean
  /** Closes the connection at once; with HTTP/2, only this stream. */
  abort(): void
  /** Ends the stream after what was written. Only HTTP/2 sends the trailers. */
  end(trailers?: HttpResponse['headers']): void
}

export interface HttpStreamListener {
  /** Called when the system has taken everything, after `write` has returned false. */
  drained(): void
}

export interface WebSocketAcceptor {
  /** A larger message closes the connection with the code 1009. */
  readonly maxMessageBytes: number
  /** Not called if the handshake fails. */
  open(socket: HttpWebSocket): WebSocketListener
}

export interface WebSocketBytesAcceptor {
  /** The first that the client offers too is chosen. A client that offers only others gets 400. */
  readonly subprotocols: readonly string[]
  /**
   * Not called if the handshake fails. Bytes are delivered as they arrive, so a frame of any size
   * takes no memory. Each `write` is one message. No time limit of the port applies.
   */
  open(socket: Socket): void
}

/** Each chunk is a text message. */
export interface HttpWebSocket extends HttpStream {
  /** Closes the connection instead if the peer has been silent for several pings. */
  ping(): void
  /** Stops reading. Messages that were read already still arrive. */
  pause(): void
  resume(): void
}

export interface WebSocketListener extends HttpStreamListener {
  received(message: Buffer): void
  /** Told after each read about how many bytes of an incomplete message have arrived. */
  receiving(bytes: number): void
}
