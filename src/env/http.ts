import type { Socket } from './socket.ts'

/**
 * The limits of an HTTP port. A connection that exceeds one is closed, if possible after a 408, 431
 * or 503. With HTTP/2, only the request that exceeds a time limit is reset.
 */
export interface HttpLimits {
  readonly maxConnections: number
  readonly maxConnectionsPerAddress: number
  /** The limit on the size of the request line and all headers together. */
  readonly maxHeaderBytes: number
  /** The time in which a whole request, with its body, must arrive. */
  readonly receiveTimeoutMs: number
  /** The time for a request's headers, and for a TLS handshake. Default: `receiveTimeoutMs`. */
  readonly headersTimeoutMs?: number
  /** How long the body may be silent. With `receivesStream`, this replaces `receiveTimeoutMs`. */
  readonly receiveIdleMs: number
  /** How long a client may leave a response unread. */
  readonly sendTimeoutMs: number
  /**
   * The most concurrent requests on an HTTP/2 connection. Clients hold back further ones without an
   * error, so it must exceed the port's own limit on long-lived requests. Only long-lived requests
   * can use the streams beyond the default of 1,000.
   */
  readonly maxStreams?: number
  /** How much of an HTTP/2 request may be sent before its handler reads. Default: 1 MiB. */
  readonly streamWindowBytes?: number
  /** How long a connection stays open without a request. Default: 5 minutes. */
  readonly idleMs?: number
}

export interface HttpRequest {
  readonly method: string
  /** The path of the URL, without the query, and still percent-encoded. */
  readonly path: string
  readonly query: URLSearchParams
  /** The query as it was sent, still percent-encoded. */
  readonly search?: string
  readonly isHttp2: boolean
  /** Returns a header by its lower-case name. With HTTP/2, `host` gives `:authority`. */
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
   * The body, which can be read once, as it arrives. Reading throws `NetworkError` if the client
   * does not complete it. What is unread when the response is sent is discarded.
   */
  readonly body: AsyncIterable<Buffer>
  /** True once all of the body has arrived. */
  readonly isComplete: boolean
  /** Calls `run` once the response is complete or the client has left, even if that is past. */
  onClose(run: () => void): void
}

export interface HttpResponse {
  readonly status: number
  /** The headers, whose names must be in lower case. */
  readonly headers: Readonly<Record<string, string>>
  /** A streamed body is read no faster than the client takes it, and ends if the client leaves. */
  readonly body: string | Buffer | AsyncIterable<string | Buffer>
  /** Headers sent after `body`, in HTTP/2 only. Without them, an empty body ends with `headers`. */
  readonly trailers?: HttpResponse['headers'] | undefined
  /**
   * True if the streamed response reads the request's body while it is sent. The request may then
   * take any time, within `receiveIdleMs`. The response must begin before it reads the body.
   */
  readonly receivesStream?: boolean | undefined
  /**
   * Replaces `body` for a writer that needs to see backpressure. It is called once the headers are
   * sent, but not for HEAD, nor if the client has left.
   */
  readonly stream?: ((stream: HttpStream) => HttpStreamListener) | undefined
  /** Takes the connection if the request asks for a WebSocket. Other requests get this response. */
  readonly webSocket?: WebSocketAcceptor | undefined
  /** Like `webSocket`, for a protocol that treats the binary messages as one stream of bytes. */
  readonly webSocketBytes?: WebSocketBytesAcceptor | undefined
}

/**
 * The body of a streamed response. The request's `onClose` reports its end, and `sendTimeoutMs`
 * applies.
 */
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
  /** Called after a successful handshake. */
  open(socket: HttpWebSocket): WebSocketListener
}

export interface WebSocketBytesAcceptor {
  /** The subprotocols, in order of preference. A client that offers only others gets a 400. */
  readonly subprotocols: readonly string[]
  /**
   * Called after a successful handshake. Bytes are delivered as they arrive, so a frame of any size
   * takes no memory. Each `write` is one message. No time limit of the port applies.
   */
  open(socket: Socket): void
}

/** An open WebSocket. Each written chunk is sent as one text message. */
export interface HttpWebSocket extends HttpStream {
  /** Sends a ping, or closes the connection if the peer has been silent for several pings. */
  ping(): void
  /** Stops reading. Messages that were read already still arrive. */
  pause(): void
  resume(): void
}

export interface WebSocketListener extends HttpStreamListener {
  received(message: Buffer): void
  /** Called after each read with the approximate number of bytes of the incomplete message. */
  receiving(bytes: number): void
}
