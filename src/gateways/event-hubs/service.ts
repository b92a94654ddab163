import { Publisher } from '../../client/publisher.ts'
import type { Socket } from '../../env/env.ts'
import { othersTurn } from '../../env/pause.ts'
import { type Handler, type HttpApi, openHttpPort } from '../../http/http-port.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { jsonResponse } from '../../http/responses.ts'
import { Shares } from '../../http/shares.ts'
import type { Metric, ServiceContext, StartService } from '../../services/service.ts'
import { AmqpError } from './amqp/amqp-error.ts'
import { Connection } from './amqp/connection.ts'
import type { Gateway } from './gateway.ts'
import { Hubs } from './hubs.ts'
import { Namespace } from './namespace.ts'
import { OwnerLevels } from './owner-levels.ts'
import { SplitBatches } from './split-batches.ts'

/** The memory limit for events that wait to be stored or to be read. */
const MAX_MEMORY_BYTES = 256 * 1024 * 1024
const MAX_PAGE_BYTES = 128 * 1024 * 1024

type Accept = (socket: Socket, remoteAddress: string) => void

/** Starts Event Hubs over AMQP. The broker owns the port, and relays non-Kafka connections here. */
export const start: StartService = async (context) => {
  const client = context.client('ottla-eventhubs')
  const { clock } = client.world
  const memory = new Shares(MAX_MEMORY_BYTES)
  const connections = new Set<Connection>()
  const accept: Accept = (socket, remoteAddress) => {
    const namespace = new Namespace(gateway, memory, remoteAddress)
    const gone = () => void connections.delete(connection)
    const connection: Connection = new Connection(socket, clock, namespace, gone)
    connections.add(connection)
  }
  const http = await serveWebSockets(context, accept)
  const publisher = new Publisher(client, undefined, { looksUpWhenIdle: false })
  const gateway: Gateway = {
    context,
    client,
    publisher,
    splitBatches: new SplitBatches(client, context.config.get('node.id')),
    pages: new Shares(MAX_PAGE_BYTES),
    hubs: new Hubs(context, client),
    owners: new OwnerLevels(context, client, publisher),
    counts: { sent: 0, received: 0, lost: 0 },
  }
  const closeAll = (reason: string) => {
    for (const each of connections) each.close(new AmqpError('amqp:connection:forced', reason))
  }
  return {
    accept: (socket, { protocol, remoteAddress }) =>
      (protocol === 'amqp' ? accept : http.accept)(socket, remoteAddress),
    restored: () => {
      gateway.owners.forget()
      publisher.forget()
    },
    metrics: () => metricsOf(gateway, connections.size),
    close: async () => {
      gateway.owners.close()
      closeAll('The node is stopping.')
      await othersTurn(clock)
      await http.close()
    },
  }
}

async function serveWebSockets(
  { env, config, security }: ServiceContext,
  accept: Accept,
): Promise<{ readonly accept: Accept; close(): Promise<void> }> {
  const webSocket: Handler = ({ remoteAddress }) => ({
    ...jsonResponse(426, { message: 'this port speaks Kafka and AMQP, also over WebSocket' }),
    webSocketBytes: {
      subprotocols: ['AMQPWSB10', 'amqp'],
      open: (socket) => accept(socket, remoteAddress),
    },
  })
  const api: HttpApi = {
    name: 'the gateway for Event Hubs',
    routes: [
      ['GET', '/', webSocket],
      ['GET', '/*path', webSocket],
    ],
    errorResponse: ({ status, message }) => jsonResponse(status, { message }),
  }
  const relayed: { accept: Accept } = { accept: (socket) => socket.destroy() }
  const { close } = await openHttpPort(env, api, {
    host: security.host,
    port: config.get('ottla.eventhubs.port') ?? 0,
    allowed: allowedBy(config),
    // The broker's listener already limits the number of connections.
    limits: {
      maxHeaderBytes: 16 * 1024,
      maxConnections: Infinity,
      maxConnectionsPerAddress: Infinity,
    },
    relayed: (serve) => {
      relayed.accept = serve
    },
  })
  return { close, ...relayed }
}

function metricsOf({ counts }: Gateway, connections: number): Metric[] {
  return [
    {
      name: 'ottla_eventhubs_connections',
      type: 'gauge',
      help: 'Open connections of AMQP.',
      samples: [{ value: connections, labels: {} }],
    },
    {
      name: 'ottla_eventhubs_events_total',
      type: 'counter',
      help: 'Events that clients have sent and received over AMQP.',
      samples: [
        { value: counts.sent, labels: { direction: 'sent' } },
        { value: counts.received, labels: { direction: 'received' } },
      ],
    },
    {
      name: 'ottla_eventhubs_records_lost_total',
      type: 'counter',
      help: 'Offsets that receivers have skipped, because their records were removed or unreadable.',
      samples: [{ value: counts.lost, labels: {} }],
    },
  ]
}
