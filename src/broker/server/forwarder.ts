import { type ApiName, ErrorCode, KafkaError, type Requests } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { departsFor } from '../api/departs-for.ts'
import type { HandlerResult, RequestContext } from '../api/request-context.ts'
import type { Controller } from '../controller/controller.ts'
import { type ControllerChannel, isLeaderless } from '../controller/controller-channel.ts'
import type { ForwardedResponse } from '../controller/forwarded-request.ts'
import type { PartitionsReady } from '../controller/partitions-ready.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { ApiEntry } from './api-entries.ts'
import { EncodedResponse } from './response-encoding.ts'

export interface ForwarderOptions {
  readonly clock: Clock
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly controller: Pick<Controller, 'isActive' | 'appliedEverywhere'>
  readonly channel: Pick<ControllerChannel, 'forward'>
  readonly partitions: PartitionsReady
}

/**
 * Limits on the time to wait for a controller. Some clients send a timeout of 0, others one that
 * never ends.
 */
const MIN_TIMEOUT_MS = 1_000
const MAX_TIMEOUT_MS = 60_000
/** The room reserved in a forwarded request for all but its body, which is a few names. */
const ENVELOPE_BYTES = 128 * 1024

/** Has requests handled by the active controller, which may be another node (KIP-590). */
export class Forwarder {
  readonly #options: ForwarderOptions

  constructor(options: ForwarderOptions) {
    this.#options = options
  }

  /**
   * Returns the active controller's answer, once all brokers have applied the metadata it depends
   * on and created topics are open on this node, or the client's timeout is over. If no controller
   * is found in time, returns the API's own NOT_CONTROLLER answer, which clients retry. Rejects for
   * errors that the response cannot express.
   */
  forward(
    entry: ApiEntry,
    context: RequestContext,
    request: Requests[ApiName],
    body: Buffer,
  ): Promise<HandlerResult<ApiName> | EncodedResponse> {
    const forward = () => this.#forward(entry, context, request, body)
    return entry.forwarding?.around?.(context, request, forward) ?? forward()
  }

  async #forward(
    entry: ApiEntry,
    context: RequestContext,
    request: Requests[ApiName],
    body: Buffer,
  ): Promise<HandlerResult<ApiName> | EncodedResponse> {
    const { controller } = this.#options
    if (entry.forwarding?.isLocal?.(request)) return entry.handle(context, request)
    if (controller.isActive) {
      const response = await entry.handle(context, request)
      if (departsFor(context, 'applied everywhere')) await controller.appliedEverywhere()
      // Few clients retry NOT_CONTROLLER by themselves, so the request goes to the next controller
      // like any other.
      if (controller.isActive || !saysNotController(response)) return response
    }
    const configRefusal = await entry.forwarding?.refusedConfigs?.(context, request)
    const { apiVersion, clientId, caller } = context
    const { principal, remoteAddress: clientHost, listenerName } = caller
    const { clock, config, channel } = this.#options
    if (body.length > config.get('socket.request.max.bytes') - ENVELOPE_BYTES) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the request is too big to be forwarded')
    }
    const timeoutMs = this.#timeoutMs(entry, request)
    const untilMs = clock.monotonicMs() + timeoutMs
    const forwarded = { apiKey: entry.apiKey, apiVersion, clientId, body, configRefusal }
    const claim = caller.claimedIncarnationId === undefined ? {} : ({ byService: true } as const)
    let response: ForwardedResponse | undefined
    try {
      response = await channel.forward(
        { ...forwarded, ...claim, principal, clientHost, listenerName },
        { ms: timeoutMs, isOver: () => caller.closed },
      )
    } catch (error) {
      if (!isLeaderless(error)) throw error
    }
    if (response === undefined) return entry.handle(context, request)
    const topics = entry.forwarding?.topicsToOpen?.(request) ?? []
    await this.#opened(topics, untilMs - clock.monotonicMs())
    return new EncodedResponse(response.body, response.throttleMs)
  }

  #timeoutMs({ forwarding }: ApiEntry, request: Requests[ApiName]): number {
    const ms = forwarding?.timeoutMs?.(request) ?? this.#options.config.get('request.timeout.ms')
    return Math.min(Math.max(ms, MIN_TIMEOUT_MS), MAX_TIMEOUT_MS)
  }

  /**
   * Waits until the topics are open on this node. Topics that were not created are skipped: the
   * response has their errors.
   */
  async #opened(names: readonly string[], ms: number): Promise<void> {
    const { clock, metadata, partitions } = this.#options
    const { topicsByName } = metadata.current
    const waits: Promise<void>[] = []
    for (const name of names) {
      const topic = topicsByName.get(name)
      if (topic !== undefined) waits.push(partitions.whenReady(topic.topicId).catch(unlessExpected))
    }
    if (waits.length > 0) await within(clock, ms, Promise.all(waits), () => undefined)
  }
}

/**
 * Ignores a topic deleted in the meantime or a failing disk: the next request to the partition
 * reports it.
 */
function unlessExpected(error: unknown): void {
  if (!(error instanceof KafkaError)) throw error
}

/**
 * Reports whether the response contains NOT_CONTROLLER at any level: a controller that loses
 * leadership sets it for each item.
 */
function saysNotController(response: unknown): boolean {
  if (typeof response !== 'object' || response === null) return false
  return Object.entries(response).some(([name, value]) =>
    name === 'errorCode' ? value === ErrorCode.NOT_CONTROLLER : saysNotController(value),
  )
}
