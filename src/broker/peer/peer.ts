import {
  ApiKey,
  type ControlPeer,
  type ControlRequestBody,
  type ControlResponse,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
  ProtocolError,
  type RequestDrafts,
  type Responses,
} from '#protocol'
import { type Endpoint, hostPort } from '../../base/host-port.ts'
import {
  type Clock,
  type Logger,
  type Network,
  NetworkError,
  type TlsClientSettings,
} from '../../env/env.ts'
import { RefusedSpelling } from '../../security/sasl/sasl-client.ts'
import { FramedConnection } from '../../wire/framed-connection.ts'
import { framedRequest } from '../../wire/request-frame.ts'
import { type OnBytes, RequestsInFlight } from '../../wire/requests-in-flight.ts'
import { isTooOld, OlderNode, releaseOf } from './older-node.ts'
import { isFlexible, type PeerApiName, peerCodecs } from './peer-apis.ts'

/**
 * Sends requests to another node over a single connection, which opens with the first request and
 * reopens after a failure. The other node answers in order, so a request that may wait there for
 * long, such as a fetch, needs its own peer.
 *
 * All rejections are `NetworkError`, after which it is unknown whether the other node has carried
 * out the request.
 */
export interface Peer extends ControlPeer {
  readonly endpoint: Endpoint
  /**
   * Sends a request. When no byte has arrived for `timeoutMs`, the connection closes and all requests
   * in flight fail, since responses come in order. `records` and `bytes` of the response are views
   * of the received frame.
   */
  request<Name extends PeerApiName>(
    name: Name,
    apiVersion: number,
    request: RequestDrafts[Name],
    timeoutMs: number,
    onBytes?: OnBytes,
  ): Promise<Responses[Name]>
  /** Rejects with `OlderNode` in place of the answer of a release that is too old. */
  control(
    request: ControlRequestBody,
    timeoutMs: number,
    onBytes?: OnBytes,
  ): Promise<ControlResponse>
  /**
   * Sends a request that gets no response, behind those in flight. Does nothing if there are none,
   * since nobody would notice that it is lost.
   */
  notify<Name extends PeerApiName>(
    name: Name,
    apiVersion: number,
    request: RequestDrafts[Name],
  ): void
  /** Fails all requests, in flight and future. Idempotent. */
  close(): void
}

/** How connections to other nodes are secured. */
export interface PeerLogin {
  /** Resolves to the TLS settings for a host, or to undefined for a connection without TLS. */
  tlsFor(host: string): Promise<TlsClientSettings | undefined>
  /**
   * Authenticates, and resolves to the lifetime of the session in ms, or 0 if it is unlimited.
   * Undefined without SASL.
   */
  readonly authenticate: ((send: PeerSaslRequests) => Promise<number>) | undefined
}

export interface PeerSaslRequests {
  handshake(mechanism: string): Promise<Responses['SaslHandshake']>
  authenticate(token: Buffer): Promise<Responses['SaslAuthenticate']>
}

/** Counts the requests of one or more peers, without those of logins. */
export interface PeerTraffic {
  requests: number
  responses: number
  sentBytes: number
  receivedBytes: number
}

export interface PeerOptions {
  readonly clock: Clock
  /** The clock for the timeouts of requests. It stands still while this process does not run. */
  readonly awakeClock?: Clock | undefined
  readonly network: Network
  readonly logger: Logger
  readonly clusterId: string
  readonly nodeId: number
  readonly endpoint: Endpoint
  /** Maximum number of requests in flight; further ones fail at once. */
  readonly maxInFlight: number
  readonly maxFrameBytes: number
  /** How connections are secured; undefined for plain text without authentication. */
  readonly login: PeerLogin | undefined
  readonly traffic?: PeerTraffic | undefined
  readonly closed: () => void
}

/** Beginning of the client ids of nodes, which no client has by accident. */
export const NODE_CLIENT_ID = '__node-'
/** Share of a session's lifetime after which the next request opens a new connection. */
const SESSION_SHARE = 0.8

export class ReconnectingPeer implements Peer {
  readonly endpoint: Endpoint
  readonly #options: PeerOptions
  readonly #inFlight: RequestsInFlight
  /** The requests in flight that wait for the connection and its login. */
  readonly #unsent: Buffer[][] = []
  #connection: FramedConnection | undefined
  /** When the authenticated session should be replaced. */
  #freshUntilMs = Number.POSITIVE_INFINITY
  /** Receives the response to the login request in flight. */
  #loginResponse: ((frame: Buffer) => void) | undefined
  #connecting = false
  #closed = false
  /** True while the other node does not accept this one as a node of its cluster. */
  #isRefused = false
  /** The release at the other end of the current connection, once it has answered. */
  #release: Promise<number> | undefined
  #hasReportedRelease = false
  #lastCorrelationId = 0
  /** Number of the current connection attempt; results of earlier attempts are discarded. */
  #attempt = 0

  constructor(options: PeerOptions) {
    this.endpoint = options.endpoint
    this.#options = options
    this.#inFlight = new RequestsInFlight(options.awakeClock ?? options.clock, {
      connection: () => this.#connection,
      fail: (code, reason) => this.#drop(this.#error(code, reason)),
    })
  }

  async request<Name extends PeerApiName>(
    name: Name,
    apiVersion: number,
    request: RequestDrafts[Name],
    timeoutMs: number,
    onBytes?: OnBytes,
  ): Promise<Responses[Name]> {
    const correlationId = this.#nextCorrelationId()
    const chunks = this.#frame(name, apiVersion, request, correlationId)
    const frame = await this.#exchange(correlationId, chunks, timeoutMs, onBytes)
    return this.#decoded(() => decode(name, apiVersion, frame))
  }

  notify<Name extends PeerApiName>(
    name: Name,
    apiVersion: number,
    request: RequestDrafts[Name],
  ): void {
    if (this.#inFlight.count === 0) return
    const chunks = this.#frame(name, apiVersion, request, this.#nextCorrelationId())
    if (this.#connecting || this.#connection === undefined) this.#unsent.push(chunks)
    else this.#send(this.#connection, chunks)
  }

  async control(
    request: ControlRequestBody,
    timeoutMs: number,
    onBytes?: OnBytes,
  ): Promise<ControlResponse> {
    const reply = await this.#control(request, timeoutMs, onBytes)
    if (!reply.errorCode && isTooOld(reply.version ?? 0))
      await this.#requireRecent(reply, timeoutMs)
    return reply
  }

  async #requireRecent(reply: ControlResponse, timeoutMs: number): Promise<void> {
    const asked = { control: this.#control.bind(this), request: this.request.bind(this) }
    this.#release ??= releaseOf(reply, asked, timeoutMs).catch((error: unknown) => {
      this.#release = undefined
      throw error
    })
    if (!isTooOld(await this.#release)) return
    const error = new OlderNode(`the node at ${hostPort(this.endpoint.host, this.endpoint.port)}`)
    if (!this.#hasReportedRelease)
      this.#options.logger.error({ reason: error.message }, 'refused a node of an older release')
    this.#hasReportedRelease = true
    throw error
  }

  async #control(
    request: ControlRequestBody,
    timeoutMs: number,
    onBytes?: OnBytes,
  ): Promise<ControlResponse> {
    const { clusterId, nodeId } = this.#options
    const message = encodeControlRequest(request, clusterId, nodeId)
    const response = await this.request('OttlaControl', 0, { message }, timeoutMs, onBytes)
    const reply = this.#decoded(() => decodeControlResponse(response.message))
    const isRefused = reply.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    if (isRefused && !this.#isRefused) {
      const fields = { ...this.endpoint, reason: reply.errorMessage }
      this.#options.logger.warn(fields, 'another node rejects the connections of this one')
    }
    this.#isRefused = isRefused
    return reply
  }

  /** How long a request has been waiting without a byte from the other node; 0 without one. */
  get silentMs(): number {
    return this.#inFlight.silentMs
  }

  /** Fails all requests in flight. The next request opens a new connection. */
  interrupt(): void {
    this.#drop(this.#error('ECANCELED', 'the node is out of service'))
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#drop(this.#error('ECANCELED', 'the peer is closed'))
    this.#options.closed()
  }

  #exchange(
    correlationId: number,
    chunks: Buffer[],
    timeoutMs: number,
    onBytes: OnBytes | undefined,
  ): Promise<Buffer> {
    if (this.#closed) return Promise.reject(this.#error('ECANCELED', 'the peer is closed'))
    if (this.#inFlight.count >= this.#options.maxInFlight) {
      return Promise.reject(this.#error('EBUSY', 'too many requests in flight'))
    }
    const isStale = this.#options.clock.monotonicMs() > this.#freshUntilMs
    if (isStale && this.#inFlight.count === 0) this.#forgetConnection()
    if (!this.#connecting && this.#connection !== undefined) this.#send(this.#connection, chunks)
    else {
      this.#unsent.push(chunks)
      if (!this.#connecting) this.#connect()
    }
    return this.#inFlight.responseTo(correlationId, timeoutMs, onBytes)
  }

  #send(connection: FramedConnection, chunks: Buffer[]): void {
    const { traffic } = this.#options
    if (traffic !== undefined) {
      traffic.requests++
      for (const { length } of chunks) traffic.sentBytes += length
    }
    connection.send(chunks)
  }

  #frame<Name extends PeerApiName>(
    name: Name,
    apiVersion: number,
    request: RequestDrafts[Name],
    correlationId: number,
  ): Buffer[] {
    const clientId = `${NODE_CLIENT_ID}${this.#options.nodeId}`
    const header = { requestApiKey: ApiKey[name], requestApiVersion: apiVersion, correlationId }
    return framedRequest({ ...header, clientId }, isFlexible(name, apiVersion), (writer) => {
      peerCodecs[name].writeRequest(writer, request, apiVersion)
    })
  }

  #connect(authenticate = this.#options.login?.authenticate): void {
    const attempt = ++this.#attempt
    this.#connecting = true
    this.#open(attempt, authenticate).catch((error: unknown) => {
      if (attempt !== this.#attempt) return
      if (error instanceof RefusedSpelling) {
        this.#forgetConnection()
        return this.#connect(error.retry)
      }
      const code = error instanceof NetworkError ? error.code : 'ELOGIN'
      this.#drop(this.#error(code, error instanceof Error ? error.message : String(error)))
    })
  }

  async #open(attempt: number, authenticate: PeerLogin['authenticate']): Promise<void> {
    const { network, endpoint, maxFrameBytes, login } = this.#options
    const tls = await login?.tlsFor(endpoint.host)
    const socket = await network.connect(endpoint.host, endpoint.port, tls)
    if (attempt !== this.#attempt) {
      socket.destroy()
      return
    }
    const connection = new FramedConnection(socket, maxFrameBytes, {
      arrived: (frame) => this.#arrived(frame),
      arriving: (sizeBytes) => this.#inFlight.arriving(sizeBytes),
      ended: (reason) => {
        if (attempt === this.#attempt) this.#drop(this.#error('ECONNRESET', reason))
      },
    })
    this.#connection = connection
    this.#freshUntilMs = Number.POSITIVE_INFINITY
    if (authenticate !== undefined) {
      const sessionMs = await authenticate({
        handshake: (mechanism) => this.#sendLogin('SaslHandshake', 1, { mechanism }),
        authenticate: (authBytes) => this.#sendLogin('SaslAuthenticate', 2, { authBytes }),
      })
      if (attempt !== this.#attempt) return
      if (sessionMs > 0) {
        this.#freshUntilMs = this.#options.clock.monotonicMs() + sessionMs * SESSION_SHARE
      }
    }
    this.#connecting = false
    for (const chunks of this.#unsent.splice(0)) this.#send(connection, chunks)
  }

  /** Sends a SASL request. Only the deadlines of the requests that wait for the login apply. */
  async #sendLogin<Name extends PeerApiName>(
    name: Name,
    apiVersion: number,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    const response = new Promise<Buffer>((resolve) => {
      this.#loginResponse = resolve
    })
    this.#connection?.send(this.#frame(name, apiVersion, request, this.#nextCorrelationId()))
    return decode(name, apiVersion, await response)
  }

  #forgetConnection(): void {
    this.#attempt++
    this.#connecting = false
    this.#loginResponse = undefined
    this.#release = undefined
    this.#connection?.destroy()
    this.#connection = undefined
    this.#freshUntilMs = Number.POSITIVE_INFINITY
  }

  #arrived(frame: Buffer): void {
    const loginResponse = this.#loginResponse
    if (loginResponse !== undefined) {
      this.#loginResponse = undefined
      this.#inFlight.arriving(0)
      loginResponse(frame)
      return
    }
    const { traffic } = this.#options
    if (traffic !== undefined) {
      traffic.responses++
      traffic.receivedBytes += frame.length
    }
    this.#inFlight.arrived(frame)
  }

  /** Closes the connection and fails all requests in flight. The next request opens a new one. */
  #drop(error: NetworkError): void {
    this.#forgetConnection()
    const requests = this.#inFlight.count
    if (requests > 0) {
      const { endpoint, logger } = this.#options
      logger.debug({ ...endpoint, requests, reason: error.message }, 'requests to a node failed')
    }
    this.#unsent.length = 0
    this.#inFlight.reject(error)
  }

  #decoded<T>(decode: () => T): T {
    try {
      return decode()
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      const lost = this.#error('EPROTO', error.message)
      this.#drop(lost)
      throw lost
    }
  }

  #nextCorrelationId(): number {
    this.#lastCorrelationId = (this.#lastCorrelationId + 1) & 0x7fffffff
    return this.#lastCorrelationId
  }

  #error(code: string, reason: string): NetworkError {
    const { host, port } = this.endpoint
    return new NetworkError(code, `node at ${host}:${port}: ${reason}`)
  }
}

function decode<Name extends PeerApiName>(
  name: Name,
  apiVersion: number,
  frame: Buffer,
): Responses[Name] {
  const bodyStart = headerEnd(frame, isFlexible(name, apiVersion))
  return peerCodecs[name].readResponse(frame, bodyStart, frame.length, apiVersion)
}

/**
 * Returns the end of the response header: the correlation id, and for flexible versions an empty
 * tagged section.
 */
function headerEnd(frame: Buffer, flexible: boolean): number {
  if (!flexible) return 4
  if (frame[4] !== 0) throw new ProtocolError('response header with tagged fields')
  return 5
}
