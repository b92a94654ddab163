import { groupOf, transactionalIdOf } from '../connect/runtime/names.ts'
import type { List } from '../offers.ts'
import { resourcesOf } from '../sql/continuous/contract.ts'
import { connectorsData } from './connectors.ts'
import type { ClientData, TopicClientsData } from './data.ts'
import { groupsOfTopic } from './groups.ts'
import { PAGE_ROWS } from './offered.ts'
import { promptly } from './outages.ts'
import { authorize, type ConsoleRequest, partOfView } from './request.ts'
import { idempotentProducers, namedSenders, watchedClients } from './seen-clients.ts'
import { maySeeSizes } from './sizes.ts'
import { queriesData } from './sql.ts'
import { readableRanges } from './topics.ts'

const MAX_ROWS = 1_000

/** Who writes and who reads a topic, as far as the visitor may see each of them. */
export async function topicClients(request: ConsoleRequest): Promise<TopicClientsData> {
  const { client, user, offers, name: topic } = request
  authorize(user, 'DESCRIBE', 'TOPIC', topic)
  const { ranges, gap } = await readableRanges(client, topic)
  const gaps = gap === undefined ? [] : [`Some clients may be missing: ${gap}.`]
  const read = <Row>(kind: string, rows: Promise<readonly Row[]>) =>
    partOfView(rows, (reason) => gaps.push(`The ${kind} are missing: ${reason}.`))
  const list = <Row>(kind: string, of: List<Row> | undefined) => {
    const listing = of?.(user, { topic, search: '', start: 0, count: PAGE_ROWS }).then(
      ({ total, rows }) => {
        if (total > rows.length)
          gaps.push(`Of ${total} ${kind}, the first ${rows.length} are shown.`)
        return rows
      },
    )
    return listing === undefined ? [] : read(kind, promptly(client, listing))
  }
  // Like the sizes of logs, the users and addresses of clients need DESCRIBE on the cluster.
  const isWatched = offers !== undefined && maySeeSizes(user)
  const [
    seen,
    producers,
    senders,
    groups,
    connectors,
    queries,
    webhooks,
    pubsub,
    streams,
    mqtt,
    devices,
  ] = await Promise.all([
    isWatched ? watchedClients(request, gaps) : [],
    isWatched ? [] : read('producers', idempotentProducers(request, ranges)),
    read('senders of MQTT', namedSenders(request, ranges)),
    read('groups', groupsOfTopic({ ...request, gaps })),
    read('connectors', connectorsData(request)),
    read('queries', queriesData(request)),
    list('webhooks', offers?.http?.webhooks),
    list('subscriptions of Pub/Sub', offers?.pubsub?.subscriptions),
    list('consumers of Kinesis', offers?.kinesis?.streams),
    list('subscribers of MQTT', offers?.mqtt?.clients),
    list('devices', offers?.mqtt?.devices),
  ])
  const jobs = [
    ...connectors.map(({ status: { name }, reads, deadLetters }) => ({
      row: { name, through: 'Connector', place: ['connectors', name] },
      transactionalId: transactionalIdOf(name),
      group: groups.find(({ groupId }) => groupId === groupOf(name)),
      reads,
      writes: [deadLetters],
    })),
    ...queries.map(({ name, reads, writes }) => ({
      row: { name, through: 'SQL', place: ['sql', 'queries', name] },
      transactionalId: resourcesOf(name).transactionalId,
      group: undefined,
      reads,
      writes,
    })),
  ]
  const ofServices = new Set([
    ...jobs.map(({ group }) => group?.groupId),
    ...[...webhooks, ...pubsub].map(({ group }) => group),
  ])
  const writers = [
    ...seen
      .filter(({ produces }) => produces)
      .map(({ row, transactionalId }) => {
        const job = jobs.find((each) => each.transactionalId === transactionalId)
        return job === undefined ? row : { idleSeconds: row.idleSeconds ?? 0, ...job.row }
      }),
    ...jobs.filter(({ writes }) => writes.includes(topic)).map(({ row }) => row),
    ...producers,
    ...senders,
  ]
  const readers = [
    ...groups
      .filter(({ groupId }) => !ofServices.has(groupId))
      .map(({ groupId: name, lag = null }) => ({
        name,
        through: 'Kafka',
        details: 'group',
        place: ['groups', name],
        lag,
      })),
    ...jobs
      .filter(({ reads, group }) => group || reads.includes(topic))
      .map(({ row, group }) => ({ lag: group?.lag, ...row })),
    ...webhooks.map(({ name, origin, lag }) => ({
      name,
      through: 'Webhook',
      details: origin,
      place: ['webhooks', name],
      lag,
    })),
    ...pubsub
      .filter(({ isDetached }) => !isDetached)
      .map(({ name, backlog }) => ({ name, through: 'Pub/Sub', place: ['pubsub'], lag: backlog })),
    ...streams
      .flatMap(({ consumers }) => consumers)
      .map((name) => ({
        name,
        through: 'Kinesis',
        details: 'registered consumer',
        place: ['kinesis'],
      })),
    ...mqtt.map(({ clientId: name, filters }) => ({
      name,
      through: 'MQTT',
      details: filters?.rows.join(', ') ?? '',
      place: ['mqtt'],
    })),
    ...devices.map(({ deviceId: name, waitingCommands: lag }) => ({
      name,
      through: 'IoT Hub',
      place: ['mqtt', 'devices'],
      lag,
    })),
    ...seen.filter(({ produces }) => !produces).map(({ row }) => row),
  ]
  return { writers: merged(writers, gaps), readers: merged(readers, gaps), isWatched, gaps }
}

/** Merges the rows of a client that several brokers or records name. The latest time counts. */
function merged(rows: readonly ClientData[], gaps: string[]): ClientData[] {
  const latest = new Map<string, ClientData>()
  for (const row of rows) {
    const key = JSON.stringify([row.through, row.name, row.details])
    if ((row.idleSeconds ?? Infinity) <= (latest.get(key)?.idleSeconds ?? Infinity))
      latest.set(key, row)
  }
  if (latest.size > MAX_ROWS) gaps.push(`Of ${latest.size} clients, ${MAX_ROWS} are shown.`)
  return [...latest]
    .slice(0, MAX_ROWS)
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, row]) => row)
}
