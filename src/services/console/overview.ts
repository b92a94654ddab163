import type { MetadataResponse } from '#protocol'
import { describeConfigs, ResourceType } from '../../client/configs.ts'
import { sendToLeader } from '../../client/lease-requests.ts'
import { within } from '../../env/pause.ts'
import { Operation, ResourceType as Resource } from '../../security/acls/acl.ts'
import { alert, firstOf, limitAlerts } from './alerts.ts'
import { clusterState } from './brokers.ts'
import type { AlertData, ClusterData, OverviewData } from './data.ts'
import { ANSWER_MS, ifKnown } from './outages.ts'
import { type ConsoleRequest, partOfView } from './request.ts'
import { maySeeSizes } from './sizes.ts'
import { healthOf, kindOf, visibleTo } from './topics.ts'

/** The most topics with missing replicas whose `min.insync.replicas` is looked up. */
const MAX_CHECKED_TOPICS = 200

/** The health of brokers, disks and partitions. */
export async function overviewData(request: ConsoleRequest): Promise<OverviewData> {
  const metadata = await request.client.metadata(undefined)
  const topics = visibleTo(request.user, metadata.topics)
  const cluster = await clusterState(request, metadata)
  const { brokers, problem } = cluster
  const missing = cluster.unavailable.map(({ id }) => id)
  const [ofDisks, minima] = await Promise.all([
    diskAlerts(request, cluster),
    minInSync(
      request,
      topics.filter((each) => healthOf(each.partitions, missing).underReplicated > 0),
    ),
  ])
  const ofBrokers = [
    ...firstOf('The controller', ['brokers'], [[true, problem && `is out of reach: ${problem}`]]),
    ...missing.map((id) => alert(true, `Broker ${id}`, 'is not available', 'brokers')),
    ...ofDisks,
  ]
  const ofTopics = topics.flatMap(({ name, partitions }) => {
    const { leaderless, underReplicated } = healthOf(partitions, missing)
    if (leaderless + underReplicated === 0) return []
    const short = partitions.filter(
      ({ isrNodes, replicaNodes }) =>
        isrNodes.filter((id) => !missing.includes(id)).length <
        Math.min(minima.get(name) ?? 0, replicaNodes.length),
    ).length
    const some = (count: number) => (count === 1 ? 'a partition' : `${count} partitions`)
    return firstOf(
      `The topic ${name}`,
      ['topics', name ?? '', 'partitions'],
      [
        [true, leaderless > 0 && `has ${some(leaderless)} without a leader`],
        [true, short > 0 && `has ${some(short)} below min.insync.replicas, so acks=all fails`],
        [false, `has ${some(underReplicated)} with a replica that is not in sync`],
      ],
    )
  })
  const ofUsers = topics.filter(
    ({ name, isInternal }) => !kindOf(request, name ?? '', isInternal).isInternal,
  )
  return {
    brokers: brokers.length,
    missingBrokers: missing.length,
    topics: ofUsers.length,
    partitions: ofUsers.reduce((sum, { partitions }) => sum + partitions.length, 0),
    alerts: [...limitAlerts(ofBrokers, 'brokers'), ...limitAlerts(ofTopics, 'topics')],
  }
}

/** Returns `min.insync.replicas` by topic, as far as the visitor may see it. */
async function minInSync({ client, user }: ConsoleRequest, topics: MetadataResponse['topics']) {
  const resources = topics
    .map(({ name }) => ({ type: ResourceType.topic, name: name ?? '' }))
    .filter(({ name }) => user.may(Operation.DESCRIBE_CONFIGS, Resource.TOPIC, name))
    .slice(0, MAX_CHECKED_TOPICS)
  const configs = await ifKnown(client, describeConfigs(client, resources))
  return new Map<string | null, number>(
    resources.map(({ name }, at) => {
      const entry = configs?.[at]?.find((each) => each.name === 'min.insync.replicas')
      return [name, Number(entry?.value ?? 0)]
    }),
  )
}

/** Asks each broker about its log directories. Only the console of a node may do that. */
async function diskAlerts(
  { client, user, offers }: ConsoleRequest,
  { clusterId, brokers }: ClusterData,
): Promise<AlertData[]> {
  if (offers === undefined) return []
  const ask = async (id: number) => {
    const routes = { clusterId, topic: '' }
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
  const answers = brokers.map(({ id: nodeId }) => {
    const unchecked = (reason: string) =>
      alert(false, `The disks of broker ${nodeId}`, `cannot be checked: ${reason}`, 'brokers')
    const late = () => [unchecked('it does not answer')]
    const answer = within(client.world.clock, ANSWER_MS, ask(nodeId), late)
    return partOfView(answer, (reason) => gaps.push(unchecked(reason)))
  })
  return [...(await Promise.all(answers)).flat(), ...gaps]
}
