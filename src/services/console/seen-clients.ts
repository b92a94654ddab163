// Clients that no service and no group knows: those that brokers see, and those that records name.
import { describeProducers } from '../../client/active-producers.ts'
import { leaseRoutes, sendToLeader } from '../../client/lease-requests.ts'
import type { OffsetRange } from '../analysis/strata.ts'
import type { ClientData } from './data.ts'
import { promptly } from './outages.ts'
import { readPage } from './record-pages.ts'
import { authorize, type ConsoleRequest, chargeReading, forLog, partOfView } from './request.ts'

/** The names of the gateways by client id. A broker sees a gateway in place of its clients. */
const GATEWAYS: ReadonlyMap<string, string> = new Map([
  ['ottla-http', 'HTTP'],
  ['ottla-kinesis', 'Kinesis'],
  ['ottla-pubsub', 'Pub/Sub'],
  ['ottla-mqtt', 'MQTT'],
  ['ottla-iot-hub', 'IoT Hub'],
  ['ottla-eventhubs', 'Event Hubs'],
])
const SENDER_HEADERS = [
  ['iothub-connection-device-id', 'IoT Hub'],
  ['mqtt.client.id', 'MQTT'],
] as const
const NEWEST_RECORDS = 50

/**
 * Asks all brokers who uses a topic, since consumers may fetch from followers. Needs a node's
 * rights.
 */
export async function watchedClients({ client, name }: ConsoleRequest, gaps: string[]) {
  const [routes, nodes] = await Promise.all([leaseRoutes(client, name), client.nodes()])
  const ask = async (id: number) => {
    const { topicClients } = await sendToLeader(client, routes, id, {
      topicClients: { topicId: routes.topicId },
    })
    if (topicClients?.isCut) gaps.push(`Broker ${id} has more clients than it notes.`)
    return topicClients?.clients ?? []
  }
  const answers = nodes.map(({ id }) =>
    partOfView(promptly(client, ask(id)), (reason) =>
      gaps.push(`The clients of broker ${id} are missing: ${reason}.`),
    ),
  )
  return (await Promise.all(answers))
    .flat()
    .flatMap(({ produces, clientId, principal, address, transactionalId, idleMs }) => {
      // Hide the console's own reads, and workers, which are listed as connectors and queries.
      if (!produces && (clientId === client.settings.clientId || clientId === 'ottla-worker'))
        return []
      const gateway = GATEWAYS.get(clientId?.split('-filter-')[0] ?? '')
      const idleSeconds = (idleMs ?? 0) / 1_000
      const row: ClientData =
        gateway === undefined
          ? {
              name: clientId || 'no client id',
              through: 'Kafka',
              details: `client of ${principal} at ${address}`,
              idleSeconds,
            }
          : {
              name: `${gateway} gateway`,
              through: gateway,
              details: 'for its clients',
              idleSeconds,
            }
      return [{ row, produces, transactionalId }]
    })
}

/** Lists a topic's idempotent producers, the only ones that Kafka's protocol reveals. */
export async function idempotentProducers(
  { client, user, name }: ConsoleRequest,
  ranges: readonly OffsetRange[],
): Promise<ClientData[]> {
  authorize(user, 'READ', 'TOPIC', name)
  const producers = await describeProducers(
    client,
    ranges.map(({ partition }) => ({ topic: name, partition })),
  )
  return producers.map(({ producerId, lastTimestampMs }) => ({
    name: `Producer ${producerId}`,
    through: 'Kafka',
    idleSeconds: Math.max(0, client.world.clock.now() - lastTimestampMs) / 1_000,
  }))
}

/** The MQTT clients and the devices in the headers of the newest records. */
export async function namedSenders(
  request: ConsoleRequest,
  ranges: readonly OffsetRange[],
): Promise<ClientData[]> {
  const { client, user, name: topic } = request
  authorize(user, 'READ', 'TOPIC', topic)
  const { records } = await readPage(client, {
    topic,
    ranges,
    direction: 'newest first',
    limit: NEWEST_RECORDS,
    select: async (all) => all,
  })
  chargeReading(
    request,
    records.reduce((sum, { value }) => sum + (value?.length ?? 0), 0),
  )
  return records.flatMap(({ headers, timestampMs }) => {
    const idleSeconds = Math.max(0, client.world.clock.now() - timestampMs) / 1_000
    for (const [header, through] of SENDER_HEADERS) {
      const name = forLog(headers.find(({ key }) => key === header)?.value?.toString() ?? '')
      if (name) return [{ name, through, details: 'named in the newest records', idleSeconds }]
    }
    return []
  })
}
