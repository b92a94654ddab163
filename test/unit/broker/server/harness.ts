import { expect, onTestFinished } from 'vitest'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import type { BrokerContext } from '../../../../src/broker/api/request-context.ts'
import { Server } from '../../../../src/broker/server/server.ts'
import type {
  ListenerOptions,
  ServerOptions,
} from '../../../../src/broker/server/server-options.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { RawClient } from '../../../raw-client.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { heartbeat } from './frames.ts'

export interface TestServer {
  readonly server: Server
  readonly port: number
  readonly ports: readonly number[]
  readonly log: LogLine[]
  /** Returns why the server closed connections, as logged: once for each reason in ten seconds. */
  closeReasons(): unknown[]
  readonly brokenInvariants: Error[]
  connect(): Promise<RawClient>
  stop(deadlineMs?: number): Promise<void>
}

const plain: ListenerOptions = {
  name: 'PLAINTEXT',
  host: '127.0.0.1',
  port: 0,
  securityProtocol: 'PLAINTEXT',
}

export interface TestServerOptions extends Partial<ServerOptions> {
  readonly keys?: Partial<Record<BrokerKey, string>>
  readonly reading?: 'user buffer' | 'data'
}

export function newServer(
  apis: ApiTable,
  options: TestServerOptions = {},
  log: LogLine[] = [],
  brokenInvariants: Error[] = [],
): Server {
  const logger = recordingLogger(log)
  return new Server({
    clock: new NodeClock(),
    network: new NodeNetwork({ logger, reading: options.reading ?? 'user buffer' }),
    logger,
    config: BrokerConfig.of({ 'max.connections.per.ip': '100000', ...options.keys }),
    apis,
    // The handlers in these tests do not use the modules.
    context: {} as BrokerContext,
    listeners: [plain],
    onBrokenInvariant: (error) => brokenInvariants.push(error),
    ...options,
  })
}

/** Starts a server that stops with the test. */
export async function serve(apis: ApiTable, options: TestServerOptions = {}): Promise<TestServer> {
  const log: LogLine[] = []
  const brokenInvariants: Error[] = []
  const clients: RawClient[] = []
  const server = newServer(apis, options, log, brokenInvariants)
  const open = await server.start()
  const port = open[0]!.port
  const stop = async (deadlineMs = 0) => {
    await server.stop(deadlineMs)
    for (const client of clients) client.destroy()
  }
  onTestFinished(() => stop())
  return {
    server,
    port,
    ports: open.map((listener) => listener.port),
    log,
    closeReasons: () => log.flatMap(({ fields }) => fields['reason'] ?? []),
    brokenInvariants,
    connect: async () => {
      const client = await RawClient.connect(port)
      clients.push(client)
      return client
    },
    stop,
  }
}

/** Sends a heartbeat and waits for its response. */
export async function answered(client: RawClient, correlationId: number): Promise<void> {
  const before = client.frames.length
  client.send(heartbeat(correlationId))
  await client.responses(before + 1)
  expect(client.correlationIds.at(-1)).toBe(correlationId)
}

/** A clock that only moves with `advance`, however slow the machine is. */
export function frozenClock(): ControllableClock {
  const clock = new ControllableClock(new NodeClock())
  clock.freeze()
  return clock
}

/** A promise with its resolve and reject functions. */
export class Latch<T> {
  readonly promise: Promise<T>
  release!: (value: T) => void

  constructor() {
    this.promise = new Promise((resolve) => {
      this.release = resolve
    })
  }
}
