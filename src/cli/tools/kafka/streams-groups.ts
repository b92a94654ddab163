import {
  describeStreamsGroup,
  type StreamsGroupDescription,
} from '../../../client/group-descriptions.ts'
import { groupProgress } from '../../../client/group-offsets.ts'
import { listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { startingPoints } from '../../../client/starting-points.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { type Column, grid } from './columns.ts'
import { printGroups } from './group-actions.ts'
import { groupColumn, MISSING, PARTITION_COLUMNS, stateTable } from './group-columns.ts'
import { chosenOption, connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

const STATES = ['Empty', 'NotReady', 'Stable', 'Assigning', 'Reconciling', 'Dead']

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    list: { doc: 'list all streams groups' },
    describe: { doc: 'show the lag of groups, or their --members or --state' },
    group: { argument: 'ID', doc: 'a group; repeatable' },
    'all-groups': { doc: 'all streams groups' },
    members: { doc: 'describe the members and their tasks' },
    offsets: { doc: 'describe the offsets (the default)' },
    state: {
      argument: 'STATE,…',
      isOptional: true,
      doc: 'describe or list the state, or list only groups in these states',
    },
    verbose: { doc: 'show more details' },
    timeout: { argument: 'MS', doc: 'how long temporary errors are retried' },
  },
  className: 'org.apache.kafka.tools.streams.StreamsGroupCommand',
  failure: {
    prefix: ToolPhrase.groupCommandFailed('streams'),
    to: 'output',
    namesException: true,
  },
  async run(options, context) {
    const action = chosenOption(options, ['list', 'describe'])
    if (action === 'describe') chosenOption(options, ['group', 'all-groups'])
    const client = await connect(options, context)
    if (action === 'list') await printGroups(client, 'streams', STATES, options, context)
    else await describe(client, options, context)
  },
}

async function describe(
  client: KafkaClient,
  options: ParsedOptions,
  { print, shown }: ToolContext,
): Promise<void> {
  const groupIds = options.has('all-groups')
    ? (await listGroups(client, { types: ['streams'] })).map(({ groupId }) => groupId)
    : options.all('group')
  const isVerbose = options.has('verbose')
  for (const groupId of groupIds) {
    const group = await client.withRetries(() => describeStreamsGroup(client, groupId))
    if (options.has('state')) {
      if (group.state === 'Empty') {
        print(`\nError: ${ToolPhrase.noMembers('Streams', groupId)}`)
      }
      for (const line of stateTable(group, isVerbose)) print(shown(line))
    } else if (group.members.length > 0) {
      const lines = options.has('members')
        ? memberTable(group, isVerbose)
        : await offsetTable(client, group, isVerbose)
      for (const line of lines) print(shown(line))
    }
  }
}

type Member = StreamsGroupDescription['details']['members'][number]

function memberTable({ groupId, details }: StreamsGroupDescription, isVerbose: boolean): string[] {
  const { members, assignmentEpoch, topology } = details
  const memberId: Column<Member> = { title: 'MEMBER', fits: 15, cell: (member) => member.memberId }
  const process: Column<Member>[] = [
    { title: 'PROCESS', fits: 15, cell: ({ processId }) => processId },
    { title: 'CLIENT-ID', fits: 15, cell: ({ clientId }) => clientId },
  ]
  if (!isVerbose) {
    const tasks = { title: 'ASSIGNMENTS', cell: ({ assignment }: Member) => tasksOf(assignment) }
    return grid([groupColumn(groupId), memberId, ...process, tasks], members)
  }
  const ofGroup: Column<Member>[] = [
    groupColumn(groupId),
    { title: 'TARGET-ASSIGNMENT-EPOCH', width: 25, cell: () => assignmentEpoch },
    { title: 'TOPOLOGY-EPOCH', width: 15, cell: () => topology?.epoch ?? MISSING },
  ]
  const ofMember: Column<Member>[] = [
    memberId,
    {
      title: 'MEMBER-PROTOCOL',
      width: 15,
      cell: ({ isClassic }) => (isClassic ? 'classic' : 'streams'),
    },
    { title: 'MEMBER-EPOCH', width: 15, cell: ({ memberEpoch }) => memberEpoch },
    ...process,
    {
      title: 'ASSIGNMENTS',
      cell: ({ assignment, targetAssignment }) =>
        tasksOf(assignment) + tasksOf(targetAssignment, 'TARGET-'),
    },
  ]
  // Kafka's table has no space after the topology's epoch.
  const ends = grid(ofMember, members)
  return grid(ofGroup, members).map((start, line) => `${start}${ends[line]}`)
}

/** Formats tasks as `ACTIVE: 0:[0,1]; STANDBY: 1:[2]; `. */
function tasksOf(assignment: Member['assignment'], prefix = ''): string {
  const { activeTasks, standbyTasks, warmupTasks } = assignment
  const roles = { ACTIVE: activeTasks, STANDBY: standbyTasks, WARMUP: warmupTasks }
  return Object.entries(roles)
    .filter(([, tasks]) => tasks.length > 0)
    .map(([role, tasks]) => {
      const ids = tasks.map(({ subtopologyId, partitions }) => `${subtopologyId}:[${partitions}]; `)
      return `${prefix}${role}: ${ids.join('')}`
    })
    .join('')
}

async function offsetTable(
  client: KafkaClient,
  group: StreamsGroupDescription,
  isVerbose: boolean,
): Promise<string[]> {
  const { groupId } = group
  const [progress] = await groupProgress(client, [group])
  const partitions = (progress?.partitions ?? []).filter(({ members }) => members.length > 0)
  const led = partitions.filter(({ endOffset }) => endOffset !== undefined)
  const earliest = await startingPoints(client, led, 'earliest')
  const starts = new Map(earliest.map((each) => [partitionKey(each), each.offset]))
  const rows = partitions.map(({ topic, partition, committed, endOffset }) => {
    const from = committed?.offset ?? starts.get(partitionKey({ topic, partition })) ?? 0
    const lag = endOffset === undefined ? MISSING : endOffset - from
    const { offset = MISSING, leaderEpoch = -1 } = committed ?? {}
    return { topic, partition, offset, leaderEpoch, endOffset, lag }
  })
  const detail = { width: 15, isShown: isVerbose }
  const columns: Column<(typeof rows)[number]>[] = [
    groupColumn(groupId),
    ...PARTITION_COLUMNS,
    { title: 'CURRENT-OFFSET', ...detail, cell: ({ offset }) => offset },
    {
      title: 'LEADER-EPOCH',
      ...detail,
      cell: ({ leaderEpoch }) => (leaderEpoch < 0 ? MISSING : leaderEpoch),
    },
    { title: 'LOG-END-OFFSET', ...detail, cell: ({ endOffset }) => endOffset ?? MISSING },
    { title: 'OFFSET-LAG', width: isVerbose ? 15 : 0, cell: ({ lag }) => lag },
  ]
  return grid(columns, rows)
}
