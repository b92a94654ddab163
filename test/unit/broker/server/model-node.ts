import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import { saslAuthenticate } from '../../../../src/broker/api/handlers/sasl-authenticate.ts'
import { saslHandshake } from '../../../../src/broker/api/handlers/sasl-handshake.ts'
import {
  type BrokerContext,
  CLOSE_CONNECTION,
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { ClientQuotas } from '../../../../src/broker/quota/client-quotas.ts'
import type { Server } from '../../../../src/broker/server/server.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Network, Socket } from '../../../../src/env/env.ts'
import { socketPair } from '../../../../src/env/memory/socket-pair.ts'
import { SimClock } from '../../../sim/clock.ts'
import type { World } from '../../../sim/world.ts'
import type { LogLine } from '../../recording-logger.ts'
import { newServer } from './harness.ts'

/** The client id that has a quota. */
export const THROTTLED = 'throttled'

export interface ModelSettings {
  readonly limitBytes: number
  readonly quotaBytesPerSecond: number
  readonly hasSasl: boolean
  readonly acceptsNodes?: boolean
  readonly context?: BrokerContext
}

/**
 * A real server in virtual time. Its handlers wait as those of a leader do: Produce for the disk,
 * and acks=all and commits for the next fetch of a follower. Each request carries a serial number.
 */
export class ModelNode {
  readonly server: Server
  readonly log: LogLine[] = []
  /** When each request started, by its serial number and in the order of starting. */
  readonly startedMs = new Map<number, number>()
  /** The serial numbers of requests that started more than once. */
  readonly repeated: number[] = []
  /** Called after each read of the server. */
  onRead: () => void = () => undefined
  diskStallsUntilMs = 0
  readonly #world: World
  readonly #clock: SimClock
  readonly #unreplicated: (() => void)[] = []
  #accept: (socket: Socket) => void = () => undefined

  constructor(world: World, settings: ModelSettings) {
    const { limitBytes, quotaBytesPerSecond, hasSasl, acceptsNodes = true, context } = settings
    this.#world = world
    const clock = new SimClock(world, 'node')
    this.#clock = clock
    const config = BrokerConfig.of({
      'queued.max.request.bytes': String(limitBytes),
      'ottla.connection.queued.response.max.bytes': '100000',
      'ottla.connection.write.timeout.ms': '10000',
    })
    const quotas = new ClientQuotas(config, clock)
    const entity = [{ type: 'client-id', name: THROTTLED }]
    const limits = new Map([['producer_byte_rate', quotaBytesPerSecond]])
    quotas.setLimits(new Map([[THROTTLED, { entity, limits }]]))
    const network: Network = {
      listen: async (_host, port, accept) => {
        this.#accept = accept
        return { port, renewTls: () => undefined, close: async () => undefined }
      },
      connect: () => Promise.reject(new Error('a server connects to nobody')),
    }
    const securityProtocol = hasSasl ? 'SASL_PLAINTEXT' : 'PLAINTEXT'
    const listeners = [{ name: 'ALL', host: '', port: 1, securityProtocol, acceptsNodes } as const]
    const saslOf = () => ({
      names: ['PLAIN'],
      begin: () => ({ step: () => ({ token: Buffer.alloc(0), authenticated: { name: 'ann' } }) }),
      passwordOf: () => undefined,
      maxSessionMsOf: () => 0,
      failureDelayMs: 0,
    })
    const options = {
      clock,
      config,
      quotas,
      network,
      listeners,
      saslOf,
      ...(context && { context }),
    }
    this.server = newServer(this.#apis(), options, this.log)
  }

  /** As in Node, the server's socket asks for the buffer of a read when the one before it ends. */
  connect(): Socket {
    const [own, other] = socketPair(this.#clock)
    const start = own.start.bind(own)
    own.start = (receiver) => {
      let target = receiver.readTarget()
      start({
        readTarget: () => target,
        received: (length) => {
          receiver.received(length)
          target = receiver.readTarget()
          this.onRead()
        },
        drained: () => receiver.drained(),
        closed: (error) => receiver.closed(error),
      })
    }
    this.#accept(own)
    return other
  }

  #apis(): ApiTable {
    const world = this.#world
    return {
      SaslHandshake: { versions: [1, 1], handle: saslHandshake },
      SaslAuthenticate: { versions: [2, 2], handle: saslAuthenticate },
      Produce: {
        versions: [9, 9],
        pipelined: 'always',
        borrowsUpToBytes: 64 * 1024,
        admit: () => (world.nowMs < this.diskStallsUntilMs ? world.sleep(100) : undefined),
        handle: (_, { acks, timeoutMs }) => {
          this.#started(timeoutMs)
          const stored = acks === -1 ? this.#replicated() : world.sleep(5)
          return stored.then(() => (acks === 0 ? NO_RESPONSE : { responses: [] }))
        },
      },
      Fetch: {
        versions: [12, 12],
        heldPerByte: 7,
        handle: (context, { replicaId, minBytes, maxBytes, maxWaitMs }) => {
          this.#started(minBytes)
          if (replicaId >= 0) {
            context.caller.isFollower = true
            for (const done of this.#unreplicated.splice(0)) done()
          }
          return this.#fetched(context, maxBytes, maxWaitMs)
        },
      },
      Heartbeat: {
        versions: [4, 4],
        handle: (_, { generationId }) => {
          this.#started(generationId)
          return { errorCode: 0 }
        },
      },
      OffsetCommit: {
        versions: [8, 8],
        pipelined: 'if short',
        handle: (_, { generationIdOrMemberEpoch }) => {
          this.#started(generationIdOrMemberEpoch)
          return this.#replicated().then(() => ({ topics: [] }))
        },
      },
      OttlaControl: {
        versions: [0, 0],
        nodesOnly: true,
        pipelined: 'always',
        handle: (_, { message }) => {
          this.#started(message.readInt32BE(0))
          return world.sleep(500).then(() => ({ message: Buffer.alloc(0) }))
        },
      },
    }
  }

  #started(serial: number): void {
    if (this.startedMs.has(serial)) this.repeated.push(serial)
    this.startedMs.set(serial, this.#world.nowMs)
  }

  #replicated(): Promise<void> {
    return new Promise((resolve) => this.#unreplicated.push(resolve))
  }

  #fetched(
    { caller }: RequestContext,
    bytes: number,
    waitMs: number,
  ): Promise<HandlerResult<'Fetch'>> {
    const records = [Buffer.alloc(bytes)]
    const partitions = [{ partitionIndex: 0, errorCode: 0, highWatermark: 0, records }]
    return new Promise((resolve) => {
      const forget = caller.onClose(() => resolve(CLOSE_CONNECTION))
      this.#clock.after(waitMs, () => {
        forget()
        resolve({ responses: [{ topic: 't', partitions }] })
      })
    })
  }
}
