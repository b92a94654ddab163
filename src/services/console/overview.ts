import type { MetadataResponse } from '#protocol'
import { sendToLeader } from '../../client/lease-requests.ts'
import { within } from '../../env/pause.ts'
import { alert, firstOf, limitAlerts } from './alerts.ts'
import type { AlertData, OverviewData } from './data.ts'
import { type ConsoleRequest, partOfView } from './request.ts'
import { maySeeSizes } from './sizes.ts'
import { healthOf, kindOf, visibleTo } from './topics.ts'

/** A broker that hangs must not hold up the overview. */
const ANSWER_MS = 2_000

/** The health of brokers, disks and partitions. */
export async function overviewData(request: ConsoleRequest): Promise<OverviewData> {
  const metadata = await request.client.metadata(undefined)
  const { brokers, topics: all } = metadata
  const topics = visibleTo(request.user, all)
  const missing = new Set<number>()
  for (const { partitions } of topics) {
    for (const { replicaNodes } of partitions) for (const id of replicaNodes) missing.add(id)
  }
  for (const { nodeId } of brokers) missing.delete(nodeId)
  const ofBrokers = [...missing].map((id) =>
    alert(true, `Broker ${id}`, 'is not available', 'brokers'),
  )
  ofBrokers.push(...(await diskAlerts(request, metadata)))
  const ofTopics = topics.flatMap(({ name, partitions }) => {
    const { leaderless, underReplicated } = healthOf(partitions)
    if (leaderless + underReplicated === 0) return []
    const some = (count: number) => (count === 1 ? 'a partition' : `${count} partitions`)
    return firstOf(
      `The topic ${name}`,
      ['topics', name ?? '', 'partitions'],
      [
        [true, leaderless > 0 && `has ${some(leaderless)} without a leader`],
        [false, `has ${some(underReplicated)} with a replica that is not in sync`],
      ],
    )
  })
  const ofUsers = topics.filter(
    ({ name, isInternal }) => !kindOf(request, name ?? '', isInternal).isInternal,
  )
  return {
    brokers: brokers.length,
    missingBrokers: missing.size,
    topics: ofUsers.length,
    partitions: ofUsers.reduce((sum, { partitions }) => sum + partitions.length, 0),
    alerts: [...limitAlerts(ofBrokers, 'brokers'), ...limitAlerts(ofTopics, 'topics')],
  }
}

/** Asks each broker about its log directories. Only the console of a node may do that. */
async function diskAlerts(
  { client, user, offers }: ConsoleRequest,
  { clusterId, brokers }: MetadataResponse,
): Promise<AlertData[]> {
  if (offers === undefined) return []
  const ask = async (id: number) => {
    const routes = { clusterId: clusterId ?? '', topic: '' }
    const { diskStates } = await sendToLeader(client, routes, id, { diskStates: {} })
    return (diskStates?.disks ?? []).flatMap(({ path, isOffline, isHung, isFull }) =>
      firstOf(
        `${maySeeSizes(user) ? `The directory ${path}` : 'A disk'} of broker ${id}`,
        ['brokers'],
        [
          [true, isOffline && 'has failed'],
          [true, isHung && 'hangs'],
          [true, isFull && 'is full, and refuses producers'],
        ],
      ),
    )
  }
  const gaps: AlertData[] = []
  const answers = brokers.map(({ nodeId }) => {
    const unchecked = (reason: string) =>
      alert(false, `The disks of broker ${nodeId}`, `cannot be checked: ${reason}`, 'brokers')
    const late = () => [unchecked('it does not answer')]
    const answer = within(client.world.clock, ANSWER_MS, ask(nodeId), late)
    return partOfView(answer, (reason) => gaps.push(unchecked(reason)))
  })
  return [...(await Promise.all(answers)).flat(), ...gaps]
}
