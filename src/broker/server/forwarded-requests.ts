import {
  type ApiName,
  type ControlRequest,
  type ControlResponseBody,
  ErrorCode,
  KafkaError,
  ProtocolError,
  type Requests,
  Writer,
} from '#protocol'
import { assert, BrokenInvariant } from '../../base/assert.ts'
import { NODE, type Principal } from '../../security/principal.ts'
import type { ApiTable } from '../api/api-row.ts'
import { departsFor } from '../api/departs-for.ts'
import type { BrokerContext, Caller, ControlReceiver } from '../api/request-context.ts'
import { type ForwardedRequest, forwardFromWire } from '../controller/forwarded-request.ts'
import type { ClientQuotas } from '../quota/client-quotas.ts'
import { type ApiEntry, apiEntries } from './api-entries.ts'
import { handleLong, isLong } from './long-request.ts'
import { addThrottleTime } from './response-encoding.ts'

/**
 * Handles requests that other nodes forward while this one is the active controller, with the same
 * handlers as for its own clients and on behalf of the client's principal. Only nodes can send such
 * requests: the API exists only on listeners for nodes.
 */
export class ForwardedRequests implements ControlReceiver {
  readonly #entries: readonly (ApiEntry | undefined)[]
  readonly #quotas: ClientQuotas
  readonly #broker: () => BrokerContext

  constructor(apis: ApiTable, quotas: ClientQuotas, broker: () => BrokerContext) {
    // The forwarding node has already decided which versions its clients may use.
    this.#entries = apiEntries(apis, true)
    this.#quotas = quotas
    this.#broker = broker
  }

  /** Returns undefined if the message belongs to another module. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'forward') return undefined
    return this.#carryOut(forwardFromWire(request.forward))
  }

  /**
   * Handles a forwarded request. Rejects with `KafkaError` if the response cannot hold the error.
   */
  async #carryOut(forwarded: ForwardedRequest): Promise<ControlResponseBody> {
    const { apiVersion, clientId, configRefusal } = forwarded
    const broker = this.#broker()
    const { controller, metadata } = broker
    controller.requireActive()
    const entry = this.#entryOf(forwarded)
    const request = read(entry, forwarded)
    const caller = new ForwardedCaller(forwarded)
    const { type, name } = forwarded.principal
    const usage = type === NODE.type ? undefined : this.#quotas.usageOf(name, clientId)
    const context = {
      apiVersion,
      clientId,
      caller,
      broker,
      usage,
      isForwarded: true,
      configRefusal,
    }
    let body: Buffer
    let isFinal = false
    try {
      const response = await (isLong(entry, forwarded.body.length)
        ? handleLong(entry, context, request, broker.clock)
        : entry.handle(context, request))
      assert(typeof response !== 'symbol', 'whatever is forwarded has an answer')
      const writer = new Writer()
      entry.writeResponse(writer, addThrottleTime(response, usage?.throttleMs ?? 0), apiVersion)
      body = Buffer.concat(writer.finish())
      isFinal = entry.forwarding?.isFinal?.(response) ?? false
      if (departsFor(context, 'applied everywhere')) await controller.appliedEverywhere()
    } catch (error) {
      if (error instanceof BrokenInvariant) throw error
      // The connection carries the requests of many clients, so it stays open when one fails.
      broker.logger.error({ err: error, api: entry.name, apiVersion }, 'a forwarded request failed')
      throw new KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR, 'the controller failed to carry it out')
    }
    // After losing leadership, the outcome is unknown; the forwarding node asks the next
    // controller.
    if (!isFinal) controller.requireActive()
    const throttleMs = usage?.throttleMs ?? 0
    return { forward: { body, metadataOffset: metadata.current.offset, throttleMs } }
  }

  /** Returns the request's API, or throws: nodes that run different releases may not share it. */
  #entryOf({ apiKey, apiVersion }: ForwardedRequest): ApiEntry {
    const entry = this.#entries[apiKey]
    const isServed =
      entry?.forwarding !== undefined &&
      apiVersion >= entry.servedFrom &&
      apiVersion <= entry.highestVersion
    if (isServed) return entry
    const reason = `api ${apiKey} in version ${apiVersion} is not carried out for other nodes`
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, reason)
  }
}

function read(entry: ApiEntry, { apiVersion, body }: ForwardedRequest): Requests[ApiName] {
  try {
    return entry.readRequest(body, 0, body.length, apiVersion)
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    throw new KafkaError(ErrorCode.INVALID_REQUEST, error.message)
  }
}

/**
 * A client connected to another node. Handlers of forwarded requests use nothing that only that
 * node knows.
 */
class ForwardedCaller implements Caller {
  readonly sendsFiles = false
  readonly connectionId = -1
  readonly remoteAddress: string
  readonly principal: Principal
  readonly listenerName: string
  readonly sasl = undefined
  readonly closed = false
  readonly claimedIncarnationId?: string

  constructor({ clientHost, principal, listenerName, byService }: ForwardedRequest) {
    if (byService) this.claimedIncarnationId = ''
    this.remoteAddress = clientHost
    this.principal = principal
    this.listenerName = listenerName
  }

  get advertised(): { readonly host: string; readonly port: number } {
    throw new Error('only the node that a client has reached knows by which address')
  }

  closeBehindResponse(): void {
    throw new Error('only the node that a client has reached can send it away')
  }

  /** Never runs the callback: this node does not see the client disconnect. */
  onClose(): () => void {
    return () => undefined
  }
}
