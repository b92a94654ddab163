import http2 from 'node:http2'
import type net from 'node:net'
import timers from 'node:timers'
import type { HttpLimits, HttpListenOptions, HttpResponse } from '../../env.ts'
import { remoteAddressOf } from '../net/localhost.ts'
import { type Admission, type Admitted, IDLE_MS } from './http-admission.ts'
import { targetOf } from './http-request.ts'
import { BAD_TARGET, FAILURE } from './http-response.ts'
import { Http2Request, type Peer } from './http2-request.ts'
import { Http2Response } from './http2-response.ts'

/** The timer functions are captured here, because test frameworks may replace them later. */
const { clearInterval, setInterval } = timers
const MEBIBYTE = 1024 * 1024
/**
 * The most short requests at a time on one connection. A client holds further ones back, which
 * paces a burst that would otherwise be refused for lack of memory, and be sent again and again.
 */
const SHORT_STREAMS = 1_000
/** A new limit on concurrent streams is announced only if it differs by at least this much. */
const STREAMS_STEP = 100
const CHECKS_PER_TIMEOUT = 8
const MAX_CHECK_INTERVAL_MS = 1_000
/** The flow-control window. The default of 64 KiB costs a large request several round trips. */
const STREAM_WINDOW_BYTES = MEBIBYTE
const CONNECTION_WINDOW_BYTES = 16 * MEBIBYTE
/** The limit on the request bytes of one connection that have arrived, but were not read yet. */
const MAX_UNREAD_BYTES = 128 * MEBIBYTE
/** Node refuses requests when a session, mostly its responses, takes more. Its default is 10 MB. */
const MAX_SESSION_MEGABYTES = 256

/** The connections of a port that speak HTTP/2. One timer watches all their time limits. */
export class Http2Connections {
  readonly #options: HttpListenOptions
  readonly #admission: Admission
  readonly #server: http2.Http2Server
  readonly #open = new Set<Connection>()
  readonly #intervalMs: number
  #checks: NodeJS.Timeout | undefined
  #accepted: http2.ServerHttp2Session | undefined

  constructor(options: HttpListenOptions, admission: Admission) {
    const { limits } = options
    this.#options = options
    this.#admission = admission
    const { receiveTimeoutMs, receiveIdleMs, sendTimeoutMs, idleMs = IDLE_MS } = limits
    const shortestMs = Math.min(receiveTimeoutMs, receiveIdleMs, sendTimeoutMs, idleMs)
    this.#intervalMs = Math.min(MAX_CHECK_INTERVAL_MS, Math.ceil(shortestMs / CHECKS_PER_TIMEOUT))
    this.#server = http2.createServer({
      maxSessionMemory: MAX_SESSION_MEGABYTES,
      settings: {
        maxConcurrentStreams: streamsFor(limits, 0),
        maxHeaderListSize: limits.maxHeaderBytes,
        initialWindowSize: limits.streamWindowBytes ?? STREAM_WINDOW_BYTES,
      },
    })
    this.#server.on('session', (session) => {
      this.#accepted = session
    })
  }

  /** Serves HTTP/2 on a socket. Bytes already read from it must have been put back. */
  accept(socket: net.Socket, certificate: Buffer | undefined): void {
    const peer = { remoteAddress: remoteAddressOf(socket), certificate }
    // Node would wait for the event `secureConnect`, which only clients have.
    Object.assign(socket, { secureConnecting: false })
    this.#server.emit('connection', socket)
    const session = this.#accepted
    this.#accepted = undefined
    if (session === undefined) return
    const connection = new Connection(session, socket, peer, this.#options, this.#admission)
    this.#open.add(connection)
    this.#checks ??= setInterval(this.#check, this.#intervalMs).unref()
    socket.once('close', () => this.#open.delete(connection))
  }

  closeAll(): void {
    for (const connection of this.#open) connection.destroy()
    this.#stopChecks()
  }

  /** Checks the time limits. It counts intervals, so a stalled event loop times no client out. */
  readonly #check = (): void => {
    for (const connection of this.#open) connection.check(this.#intervalMs)
    if (this.#open.size === 0) this.#stopChecks()
  }

  #stopChecks(): void {
    clearInterval(this.#checks)
    this.#checks = undefined
  }
}

class Connection {
  readonly #session: http2.ServerHttp2Session
  readonly #socket: net.Socket
  readonly #peer: Peer
  readonly #options: HttpListenOptions
  readonly #admission: Admission
  readonly #admitted: Admitted | undefined
  readonly #exchanges = new Map<Http2Request, Http2Response>()
  /** The streamed responses and long polls. Each raises the stream limit by one. */
  readonly #lasting = new Set<Http2Request>()
  #announcedStreams: number
  #hasBegun = false
  #idleMs = 0

  constructor(
    session: http2.ServerHttp2Session,
    socket: net.Socket,
    peer: Peer,
    options: HttpListenOptions,
    admission: Admission,
  ) {
    this.#session = session
    this.#socket = socket
    this.#peer = peer
    this.#options = options
    this.#admission = admission
    this.#admitted = admission.of(socket)
    if (this.#admitted !== undefined) {
      this.#admitted.close = () => this.destroy()
      this.#admitted.markIdle()
    }
    this.#announcedStreams = streamsFor(options.limits, 0)
    session.setLocalWindowSize(CONNECTION_WINDOW_BYTES)
    session.on('stream', this.#begin)
    // A client counts as started once it acknowledges our SETTINGS frame, which it does at once.
    session.on('localSettings', () => {
      this.#hasBegun = true
      this.#announceStreams()
    })
  }

  destroy(): void {
    this.#session.destroy()
    this.#socket.destroy()
  }

  check(elapsedMs: number): void {
    const { limits } = this.#options
    if (this.#exchanges.size === 0) {
      this.#announceStreams()
      this.#checkIdle(elapsedMs, limits)
      return
    }
    let unreadBytes = 0
    for (const [request, response] of this.#exchanges) {
      unreadBytes += request.unreadBytes
      if (request.isLongPoll()) this.#lasting.add(request)
      const isLate = request.isLate(elapsedMs, limits)
      if (response.isUnread(elapsedMs, limits) || isLate) response.abort()
      // Close the connection of a peer that reads nothing: a stream's reset would not reach it.
      if (response.isStuck(limits)) this.destroy()
    }
    if (unreadBytes > MAX_UNREAD_BYTES) this.destroy()
    this.#announceStreams()
  }

  #announceStreams(): void {
    const session = this.#session
    const count = streamsFor(this.#options.limits, this.#lasting.size)
    if (Math.abs(count - this.#announcedStreams) < STREAMS_STEP) return
    // The limit is not lowered on a busy connection, since requests in flight would be reset.
    const isBusy = this.#exchanges.size - this.#lasting.size > STREAMS_STEP
    if (count < this.#announcedStreams && isBusy) return
    if (session.pendingSettingsAck || session.destroyed) return
    this.#announcedStreams = count
    session.settings({ maxConcurrentStreams: count })
  }

  #checkIdle(elapsedMs: number, limits: HttpLimits): void {
    const { idleMs = IDLE_MS, sendTimeoutMs, receiveTimeoutMs } = limits
    this.#idleMs += elapsedMs
    const hasBegun = this.#hasBegun && !this.#session.destroyed
    const limitMs = hasBegun ? idleMs : (limits.headersTimeoutMs ?? receiveTimeoutMs)
    if (this.#idleMs > limitMs + (hasBegun ? sendTimeoutMs : 0)) this.destroy()
    else if (this.#idleMs > limitMs) this.#session.close()
  }

  readonly #begin = (
    stream: http2.ServerHttp2Stream,
    headers: http2.IncomingHttpHeaders,
    _flags: number,
    rawHeaders: readonly string[] = [],
  ): void => {
    const target = targetOf(headers[':path'] ?? '/')
    const request = new Http2Request(stream, headers, rawHeaders, target, this.#peer)
    const response = new Http2Response(stream, request)
    this.#idleMs = 0
    this.#exchanges.set(request, response)
    this.#admitted?.requestBegan()
    // Destroy a reset stream: after NO_ERROR, Node would wait for writes that never complete.
    stream.on('aborted', () => process.nextTick(() => stream.destroy()))
    // Errors are ignored: a reset is reported as an error, and then as 'close'.
    stream.on('error', ignore).on('close', () => {
      this.#exchanges.delete(request)
      this.#lasting.delete(request)
      this.#admitted?.requestEnded()
      request.close()
      response.closed()
    })
    if (this.#admitted === undefined) {
      void response.send(this.#admission.refusalOf(request))
      this.#session.close()
      return
    }
    const { respond, failed } = this.#options
    const answer = target === null ? Promise.resolve(BAD_TARGET) : respond(request)
    answer
      .then((answered) => {
        if (isStreamed(answered) && this.#exchanges.has(request)) {
          this.#lasting.add(request)
          this.#announceStreams()
        }
        return response.send(answered)
      })
      .catch((error: unknown) => {
        failed(error)
        if (stream.headersSent) response.abort()
        else void response.send(FAILURE)
      })
  }
}

function isStreamed({ stream, body }: HttpResponse): boolean {
  return stream !== undefined || (typeof body !== 'string' && !Buffer.isBuffer(body))
}

function streamsFor({ maxStreams = SHORT_STREAMS }: HttpLimits, lastingCount: number): number {
  return Math.min(maxStreams, SHORT_STREAMS + lastingCount)
}

function ignore(): void {}
