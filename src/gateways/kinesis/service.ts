import { Publisher } from '../../client/publisher.ts'
import { type HttpApi, openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import type { StartService } from '../../services/service.ts'
import { BodyMemory } from './api/body-memory.ts'
import { MAX_SUBSCRIPTIONS, startFanOut } from './consumers/fan-out.ts'
import type { Gateway } from './gateway.ts'
import { Counts } from './metrics.ts'
import { allStreams } from './operations/streams.ts'
import { OPERATIONS } from './operations/table.ts'
import { errorResponse, serve } from './serve.ts'
import { authenticator } from './signatures/authenticate.ts'
import { DeclaredStreams } from './streams/declared.ts'
import { Streams } from './streams/streams.ts'

/** The JavaScript SDK opens a connection for each call. */
const LIMITS = {
  maxConnections: 4_096,
  maxConnectionsPerAddress: 3_072,
  // Subscriptions that share a connection must leave room on it for other calls.
  maxStreams: MAX_SUBSCRIPTIONS + 1_000,
  maxHeaderBytes: 32 * 1024,
  headersTimeoutMs: 10_000,
  receiveTimeoutMs: 60_000,
}
/** How long the start waits for declared streams. The other nodes may start after this one. */
const START_WAIT_MS = 1_000

/** The API of Kinesis Data Streams, in which each topic is a stream. */
export const start: StartService = async (context) => {
  const { env, config, security } = context
  const client = context.client('ottla-kinesis')
  const publisher = new Publisher(client, undefined, { looksUpWhenIdle: false })
  const streams = new Streams(context, client, publisher)
  const declared = new DeclaredStreams(context, client, streams.topics)
  const counts = new Counts()
  const pages = new BodyMemory()
  const gateway: Gateway = { context, client, publisher, streams, declared, pages, counts }
  const fanOut = startFanOut(gateway)
  const operations = { SubscribeToShard: fanOut.SubscribeToShard, ...OPERATIONS }
  const authenticate = authenticator(security, client.world.clock)
  const api: HttpApi = {
    name: 'the Kinesis gateway',
    // AWS ignores the path, and a client's endpoint URL may have one.
    routes: [['POST', '*path', serve(gateway, operations, authenticate)]],
    errorResponse: (error) => errorResponse(error),
  }
  const place = { host: security.host, port: config.get('ottla.kinesis.port') ?? 0 }
  const options = { allowed: allowedBy(config), http2: true, limits: LIMITS, ...place }
  const stop = () => {
    declared.close()
    streams.close()
    publisher.close()
  }
  declared.create()
  const port = await security
    .open((tls) => openHttpPort(env, api, { tls, ...options }))
    .catch((error: unknown) => {
      stop()
      throw error
    })
  await declared.created(START_WAIT_MS)
  return {
    url: port.url,
    offers: { kinesis: { streams: allStreams(gateway) } },
    restored: () => {
      publisher.forget()
      streams.restored()
      declared.create()
      fanOut.restored()
    },
    declaring: () => declared.creating,
    metrics: () => [...counts.metrics(), ...fanOut.metrics()],
    close: () => {
      fanOut.close()
      return port.close().finally(stop)
    },
  }
}
