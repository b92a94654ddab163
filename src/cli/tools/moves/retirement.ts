import { ZERO_UUID } from '#protocol'
import { CORDON_KEY } from '../../../client/balance/cordon.ts'
import { surveyCluster } from '../../../client/balance/survey.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { describeQuorum, type QuorumReplica } from '../../../client/quorum.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import type { ToolContext } from '../context.ts'
import type { Output } from '../ottla/output.ts'
import { ToolFailure } from '../tool-failure.ts'

interface Step {
  readonly what: string
  readonly command?: string
}

/** Says what is left to do with drained nodes. Throws `ToolFailure` if one is not empty. */
export async function retirementOf(
  client: KafkaClient,
  { forCluster }: ToolContext,
  drained: readonly number[],
): Promise<Output & { readonly json: object }> {
  if (drained.length === 0) return { json: {}, text: () => '' }
  const { nodes, partitions } = await surveyCluster(client)
  const voters = await votersOf(client)
  const retired = drained.map((id) => {
    const left = partitions.find(({ replicas }) => replicas.includes(id))
    if (left !== undefined) {
      throw new ToolFailure(`node ${id} has got ${partitionKey(left)} meanwhile; run this again`)
    }
    const node = nodes.find((each) => each.id === id)
    return {
      node: id,
      isCordoned: node?.isCordoned,
      steps: stepsFor(id, node !== undefined, voters, forCluster),
    }
  })
  const linesOf = ({ node, isCordoned, steps }: (typeof retired)[number]) => [
    '',
    `Node ${node} has no replicas. To retire it:`,
    ...steps.flatMap(({ what, command }, at) => [
      `  ${at + 1}. ${what}`,
      ...(command === undefined ? [] : [`     ${command}`]),
    ]),
    ...(isCordoned === true
      ? [`To use it again: ${forCluster(`ottla config unset --broker ${node} ${CORDON_KEY}`)}`]
      : []),
    ...(isCordoned === false ? ['While it runs, new topics may put replicas on it.'] : []),
  ]
  return {
    json: { retirement: retired },
    text: ({ shown }) => `${retired.flatMap(linesOf).map(shown).join('\n')}\n`,
  }
}

/** Returns the quorum's voters, or none for a cluster with ZooKeeper or a user who may not ask. */
export async function votersOf(client: KafkaClient): Promise<readonly QuorumReplica[]> {
  try {
    return (await describeQuorum(client)).voters
  } catch (error) {
    if (error instanceof BrokerError) return []
    throw error
  }
}

function stepsFor(
  id: number,
  isRunning: boolean,
  voters: readonly QuorumReplica[],
  forCluster: ToolContext['forCluster'],
): Step[] {
  const voter = voters.find((each) => each.id === id)
  const unregister = {
    what: 'Remove its registration:',
    command: forCluster(`ottla kafka-cluster unregister --id ${id}`),
  }
  // A voter without a directory id belongs to a static quorum of Kafka, which cannot change.
  if (voter?.directoryId === ZERO_UUID) {
    return [
      { what: 'It has to stay a controller: restart it with process.roles=controller.' },
      unregister,
    ]
  }
  const steps: Step[] = []
  if (voter !== undefined && voters.length === 1) {
    steps.push({
      what: 'It is the only controller: add another first, as docs/operating/cluster.md says.',
    })
  }
  if (voter !== undefined) {
    steps.push({
      what: 'It is a controller. Take its vote, and take it out of controller.quorum.voters:',
      command: forCluster(
        `ottla kafka-metadata-quorum remove-controller -i ${id} -d=${voter.directoryId}`,
      ),
    })
    // A node whose list has only itself would begin a new cluster if it got an empty disk.
    steps.push({ what: 'Add the voters that have joined to that key, wherever it is set.' })
  }
  if (isRunning)
    steps.push({ what: 'Take it out of the bootstrap servers of clients, and stop it.' })
  return [...steps, unregister]
}
