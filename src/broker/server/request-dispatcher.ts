import { ApiKey, type ApiName, type KafkaError, type Requests } from '#protocol'
import type { Clock, Timer } from '../../env/env.ts'
import { Operation } from '../../security/acls/acl.ts'
import type { FrameMemory } from '../../wire/frame-memory.ts'
import type { HeaderReader } from '../../wire/header-reader.ts'
import { accessOf, isOfService } from '../api/authorization/authorization.ts'
import { CLOSED } from '../api/refusal-causes.ts'
import {
  type BrokerContext,
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../api/request-context.ts'
import { claimsToBeService } from '../api/services-of-nodes.ts'
import type { ClientQuotas } from '../quota/client-quotas.ts'
import type { Usage } from '../quota/usage.ts'
import { isSentByNode } from '../replica/partition-leaders.ts'
import type { ApiEntry } from './api-entries.ts'
import type { BurstQueue } from './burst-queue.ts'
import type { ConnectedClient } from './connected-client.ts'
import type { Forwarder } from './forwarder.ts'
import { handleLong, isLong } from './long-request.ts'
import {
  EncodedResponse,
  encodeResponse,
  FramedResponse,
  type GivenResponse,
  type Outcome,
} from './response-encoding.ts'

/** Where the text of the client id begins in a request. */
const CLIENT_ID_OFFSET = 10

/** The server as the dispatchers of its connections see it. */
export interface DispatchHost {
  readonly entries: readonly (ApiEntry | undefined)[]
  readonly context: BrokerContext
  /** Forwards requests to the active controller. Undefined if no other node can be controller. */
  readonly forwarder: Forwarder | undefined
  readonly quotas: ClientQuotas | undefined
  readonly clock: Clock
  readonly burstQueue: BurstQueue
  readonly header: HeaderReader
  readonly memory: FrameMemory
}

/** Longer client ids are decoded with each request instead of being cached. */
const REMEMBERED_CLIENT_ID_LENGTH = 128

/**
 * Decodes the requests of one connection, gives each to its handler or forwards it to the active
 * controller, and encodes the responses. Charges that work to the client's quotas.
 */
export class RequestDispatcher {
  /** The API of the latest request. */
  apiKey = -1
  readonly #host: DispatchHost
  readonly #client: ConnectedClient
  readonly #throttleEnded: () => void
  #clientId: string | null = null
  /** The timer that ends the pause imposed by a quota, or undefined if there is no pause. */
  #throttleTimer: Timer | undefined
  #throttledUntilMs = 0
  #isOfNode = false
  #isClosed = false

  constructor(host: DispatchHost, client: ConnectedClient, throttleEnded: () => void) {
    this.#host = host
    this.#client = client
    this.#throttleEnded = throttleEnded
  }

  /** The latest client id that was short enough to be cached. */
  get clientId(): string | null {
    return this.#clientId
  }

  /** True while a quota forbids the connection to start requests. */
  get isThrottled(): boolean {
    return this.#throttleTimer !== undefined
  }

  /**
   * Returns the entry of an API, or undefined if it is unknown. APIs for nodes are unknown to
   * clients.
   */
  entryOf(apiKey: number): ApiEntry | undefined {
    const entry = this.#host.entries[apiKey]
    return entry?.nodesOnly === true && !this.#client.mayBeNode ? undefined : entry
  }

  /** Reports whether the version of the frame whose fixed header has just been read is served. */
  serves(entry: ApiEntry, frame: { bytes: Buffer; start: number; end: number }): boolean {
    const { apiVersion } = this.#host.header
    if (apiVersion < entry.servedFrom || apiVersion > entry.highestVersion) return false
    const { offered } = entry
    if (offered !== undefined && apiVersion >= offered[0] && apiVersion <= offered[1]) return true
    // Nodes and their services are not held to a release. A node shows only in its client id.
    return claimsToBeService(this.#client) || namesNode(frame.bytes, frame.start, frame.end)
  }

  /**
   * Reports whether the client is another node: it says so, in its latest request or in the `head`
   * of an incomplete one, and may act as one.
   */
  servesNode(head: Buffer): boolean {
    const caller = this.#client
    if (this.#isOfNode || caller.isFollower) return true
    if (!caller.mayBeNode || caller.sasl?.isOpen === false) return false
    if (!isSentByNode(this.#clientId) && !namesNode(head, 0, head.length)) return false
    if (!caller.identify()) return false
    const access = accessOf({ broker: this.#host.context, caller })
    this.#isOfNode = access?.mayOnCluster(Operation.CLUSTER_ACTION) !== false
    return this.#isOfNode
  }

  /** Notes a frame that is not served, if only `ottla.like` is the reason. */
  noteUnserved(entry: ApiEntry, frame: { bytes: Buffer; start: number; end: number }): void {
    const { header, context } = this.#host
    const { apiVersion } = header
    if (context.likeRefusals === undefined || apiVersion > entry.highestVersion) return
    const isOffOnPurpose = context.config.isSet('ottla.old.clients.enable')
    if (apiVersion < (isOffOnPurpose ? entry.servedFrom : entry.lowestVersion)) return
    // `readHeader` would throw for a malformed header, and so change why the connection closes.
    const from = frame.start + CLIENT_ID_OFFSET
    const length = from <= frame.end ? frame.bytes.readInt16BE(from - 2) : 0
    const clientId = frame.bytes.toString('utf8', from, Math.min(from + length, frame.end))
    context.likeRefusals.note('version', clientId, `${entry.name} v${apiVersion} got ${CLOSED}`)
  }

  /** Reads the rest of the header whose fixed part `host.header` has just read. */
  readHeader(
    entry: ApiEntry,
    bytes: Buffer,
    start: number,
    end: number,
    arrivedMs?: number,
  ): RequestContext {
    const { header, quotas } = this.#host
    const { apiVersion } = header
    this.apiKey = entry.apiKey
    header.expectedClientId = this.#clientId
    header.readRest(bytes, start, end, apiVersion >= entry.flexibleSince)
    const { clientId } = header
    if (clientId !== null && clientId.length <= REMEMBERED_CLIENT_ID_LENGTH) {
      this.#clientId = clientId
    }
    const caller = this.#client
    const usage = entry.nodesOnly ? undefined : quotas?.usageOf(caller.principal.name, clientId)
    const context = { apiVersion, clientId, caller, broker: this.#host.context, usage, arrivedMs }
    return usage !== undefined && isOfService(context) ? { ...context, usage: undefined } : context
  }

  /**
   * Decodes the body of the frame whose header was read last, and starts the request. Throws
   * `ProtocolError` if it is malformed.
   */
  dispatch(
    entry: ApiEntry,
    context: RequestContext,
    bytes: Buffer,
    start: number,
    end: number,
  ): GivenResponse | Promise<GivenResponse> {
    const { header, forwarder, clock } = this.#host
    const { apiVersion, usage } = context
    const frameBytes = end - start
    const startedAtMs = usage === undefined ? 0 : clock.monotonicMs()
    const request = entry.readRequest(bytes, header.bodyStart, end, apiVersion)
    const isForwarded = forwarder !== undefined && entry.forwarding !== undefined
    if (entry.bursty && !isForwarded && !isLong(entry, frameBytes)) {
      usage?.worked(clock.monotonicMs() - startedAtMs)
      return this.#handleInBurst(entry, context, request)
    }
    const response = isForwarded
      ? forwarder.forward(entry, context, request, bytes.subarray(header.bodyStart, end))
      : isLong(entry, frameBytes)
        ? this.#handleLong(entry, context, request, frameBytes)
        : entry.handle(context, request)
    if (usage !== undefined) {
      if (entry.apiKey === ApiKey.Produce) usage.produced(frameBytes)
      usage.worked(clock.monotonicMs() - startedAtMs)
      this.#throttle(usage.throttleMs)
    }
    return response
  }

  /**
   * Returns an error response for the frame whose fixed header was read last, without a handler.
   * Throws `ProtocolError` if it is malformed.
   */
  refuse(
    entry: ApiEntry,
    bytes: Buffer,
    start: number,
    end: number,
    error: KafkaError,
  ): GivenResponse {
    const { apiVersion } = this.readHeader(entry, bytes, start, end)
    const request = entry.readRequest(bytes, this.#host.header.bodyStart, end, apiVersion)
    return 'acks' in request && request.acks === 0
      ? NO_RESPONSE
      : entry.errorResponse(request, error)
  }

  /** A response that is ready at once is encoded at once, which counts towards the same turn. */
  #handleInBurst(
    entry: ApiEntry,
    context: RequestContext,
    request: Requests[ApiName],
  ): GivenResponse | Promise<GivenResponse> {
    const { header, burstQueue, clock } = this.#host
    const { correlationId } = header
    const { apiVersion, usage } = context
    return burstQueue.run<GivenResponse>(() => {
      const startedAtMs = clock.monotonicMs()
      const response = entry.handle(context, request)
      usage?.worked(clock.monotonicMs() - startedAtMs)
      if (response instanceof Promise || this.#isClosed) return response
      const outcome = this.encode(entry, apiVersion, correlationId, response, usage)
      if (Array.isArray(outcome)) burstQueue.willSend(outcome)
      return new FramedResponse(outcome)
    })
  }

  #handleLong(
    entry: ApiEntry,
    context: RequestContext,
    request: Requests[ApiName],
    frameBytes: number,
  ): Promise<HandlerResult<ApiName>> {
    const { clock, memory } = this.#host
    if (!entry.outlivesFrame) return handleLong(entry, context, request, clock)
    memory.charge(frameBytes)
    return handleLong(entry, context, request, clock, () => memory.release(frameBytes))
  }

  /**
   * Encodes the response. A throttled response says how long its client has to wait and is sent at
   * once; then the connection pauses for that time (KIP-219).
   */
  encode(
    entry: ApiEntry,
    version: number,
    correlationId: number,
    response: GivenResponse,
    usage: Usage | undefined,
  ): Outcome {
    if (usage === undefined || response instanceof FramedResponse)
      return encodeResponse(entry, version, correlationId, response)
    const { clock } = this.#host
    const startedAtMs = clock.monotonicMs()
    const throttleMs = response instanceof EncodedResponse ? response.throttleMs : usage.throttleMs
    this.#throttle(throttleMs)
    const outcome = encodeResponse(entry, version, correlationId, response, throttleMs)
    usage.worked(clock.monotonicMs() - startedAtMs)
    return outcome
  }

  #throttle(ms: number): void {
    const { clock } = this.#host
    const untilMs = clock.monotonicMs() + ms
    if (ms === 0 || untilMs <= this.#throttledUntilMs || this.#isClosed) return
    this.#throttledUntilMs = untilMs
    this.#throttleTimer?.cancel()
    this.#throttleTimer = clock.after(ms, () => {
      this.#throttleTimer = undefined
      this.#throttleEnded()
    })
  }

  close(): void {
    this.#isClosed = true
    this.#throttleTimer?.cancel()
  }
}

/** Reports whether the client id of a request, which may be incomplete, begins like a node's. */
function namesNode(bytes: Buffer, start: number, end: number): boolean {
  const from = start + CLIENT_ID_OFFSET
  return isSentByNode(bytes.toString('latin1', from, Math.min(from + 16, end)))
}
