import { ErrorCode, errorName } from '#protocol'
import { pushAll } from '../../../base/push-all.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import { commitOffsets, committedOffsets } from '../../../client/committed-offsets.ts'
import {
  describeConsumerGroups,
  type GroupDescription,
  type MemberDescription,
} from '../../../client/group-descriptions.ts'
import { type GroupPartition, groupProgress } from '../../../client/group-offsets.ts'
import {
  consumes,
  deleteGroups,
  deleteOffsets,
  type GroupListing,
  listGroups,
} from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Position, TopicPartition } from '../../../client/topic-partition.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { type Column, capitalize, grid, widthOf } from './columns.ts'
import { javaText } from './exceptions.ts'
import { isOfGroup, printDeletion, statesOf, wordsOf } from './group-actions.ts'
import {
  CLIENT_COLUMNS,
  groupColumn,
  MISSING,
  PARTITION_COLUMNS,
  stateTable,
} from './group-columns.ts'
import {
  type Action,
  chosenOption,
  connect,
  connectionOptions,
  type KafkaTool,
  refuseTogether,
} from './kafka-tool.ts'
import { newPositions, printResets, resetOptions, stateForReset } from './offset-resets.ts'
import { formatAssignment, partitionsOf } from './partition-words.ts'
import { ToolPhrase } from './phrases.ts'

const ACTIONS = ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets'] as const

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    list: { doc: 'list all groups' },
    describe: { doc: 'show the offsets and lag of groups, or their --members or --state' },
    delete: { doc: 'delete groups without members' },
    'reset-offsets': {
      doc: 'change the offsets of groups; without --execute, only show the result',
    },
    'delete-offsets': { doc: 'delete the committed offsets of topics' },
    group: { argument: 'ID', doc: 'a group; repeatable' },
    'all-groups': { doc: 'all groups' },
    topic: { argument: 'NAME[:P,…]', doc: 'a topic, or some of its partitions; repeatable' },
    'all-topics': { doc: 'all topics with committed offsets' },
    members: { doc: 'describe the members' },
    offsets: { doc: 'describe the offsets (the default)' },
    state: {
      argument: 'STATE,…',
      isOptional: true,
      doc: 'describe or list the state, or list only groups in these states',
    },
    type: {
      argument: 'TYPE,…',
      isOptional: true,
      doc: 'list the type, or list only groups of these types: classic, consumer',
    },
    verbose: { doc: 'show more details' },
    ...resetOptions,
    'shift-by': { argument: 'N', doc: 'move forward by N records, or back by -N' },
    'by-duration': { argument: 'PnDTnHnMnS', doc: 'reset to the first record of this last period' },
    timeout: { argument: 'MS', doc: 'how long temporary errors are retried' },
  },
  className: 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  failure: {
    prefix: ToolPhrase.groupCommandFailed('consumer'),
    to: 'output',
    namesException: (args) => !args.includes('--reset-offsets'),
    exitCode: 0,
  },
  async run(options, context) {
    const action = chosenOption(options, ACTIONS)
    if (action !== 'list') chosenOption(options, ['group', 'all-groups'])
    refuseTogether(options, [
      ['topic', 'delete'],
      ['topic', 'describe'],
      ['execute', 'dry-run'],
    ])
    const client = await connect(options, context)
    await actionOf[action](client, options, context)
  },
}

const actionOf: Readonly<Record<(typeof ACTIONS)[number], Action>> = {
  list,
  describe,
  async delete(client, options, { print }) {
    printDeletion('consumer', await deleteGroups(client, await groupsOf(client, options)), print)
  },
  'reset-offsets': resetOffsets,
  'delete-offsets': forgetOffsets,
}

async function groupsOf(client: KafkaClient, options: ParsedOptions): Promise<readonly string[]> {
  if (!options.has('all-groups')) return options.all('group')
  return (await listGroups(client)).filter(consumes).map(({ groupId }) => groupId)
}

async function list(
  client: KafkaClient,
  options: ParsedOptions,
  { print, shown }: ToolContext,
): Promise<void> {
  const states = statesOf(options, STATES)
  const types = wordsOf(options.one('type')).map((type) => type.toLowerCase())
  const groups = (await listGroups(client, { states, types })).filter(consumes)
  const hasType = options.has('type')
  const hasState = options.has('state')
  if (!hasType && !hasState) {
    for (const { groupId } of groups) print(shown(groupId))
    return
  }
  const ids = groups.map(({ groupId }) => groupId)
  const columns: Column<GroupListing>[] = [
    { title: 'GROUP', width: widthOf(15, ids) + 10, cell: ({ groupId }) => groupId },
    { title: 'TYPE', width: 20, isShown: hasType, cell: ({ type }) => capitalize(type) },
    { title: 'STATE', width: 20, isShown: hasState, cell: ({ state }) => state },
  ]
  for (const line of grid(columns, groups)) print(shown(line))
}

const STATES = [
  'Stable',
  'PreparingRebalance',
  'CompletingRebalance',
  'Empty',
  'Dead',
  'Assigning',
  'Reconciling',
  'NotReady',
]

async function describe(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const groupIds = [...(await groupsOf(client, options))].sort()
  const isVerbose = options.has('verbose')
  const groups = await describeConsumerGroups(client, groupIds)
  if (options.has('state') || options.has('members')) {
    const tableOf = options.has('state') ? stateTable : memberTable
    for (const group of groups) {
      tell(group, context)
      for (const line of tableOf(group, isVerbose)) context.print(context.shown(line))
    }
  } else {
    for (const { group, partitions } of await groupProgress(client, groups)) {
      tell(group, context)
      if (partitions.length === 0) continue
      for (const line of offsetTable(group.groupId, partitions, isVerbose))
        context.print(context.shown(line))
    }
  }
}

/** Prints the warnings that Kafka's tool adds to the table. */
function tell({ groupId, state }: GroupDescription, { complain }: ToolContext): void {
  if (state === 'Empty') {
    complain(`\n${ToolPhrase.noMembers('Consumer', groupId)}`)
  } else if (state !== 'Stable') {
    complain(`\n${ToolPhrase.rebalancing(groupId)}`)
  }
}

function offsetTable(
  groupId: string,
  partitions: readonly GroupPartition[],
  isVerbose: boolean,
): string[] {
  const epochOf = ({ committed }: GroupPartition) =>
    committed === undefined || committed.leaderEpoch < 0 ? MISSING : committed.leaderEpoch
  const columns: Column<GroupPartition>[] = [
    groupColumn(groupId),
    ...PARTITION_COLUMNS,
    { title: 'LEADER-EPOCH', width: 15, isShown: isVerbose, cell: epochOf },
    { title: 'CURRENT-OFFSET', width: 15, cell: ({ committed }) => committed?.offset ?? MISSING },
    { title: 'LOG-END-OFFSET', width: 15, cell: ({ endOffset }) => endOffset ?? MISSING },
    { title: 'LAG', width: 15, cell: ({ lag }) => lag ?? MISSING },
    { title: 'CONSUMER-ID', fits: 15, cell: ({ members }) => members[0]?.memberId ?? MISSING },
    { title: 'HOST', fits: 15, cell: ({ members }) => members[0]?.host ?? MISSING },
    { title: 'CLIENT-ID', cell: ({ members }) => members[0]?.clientId ?? MISSING },
  ]
  return ['', ...grid(columns, partitions)]
}

function memberTable({ groupId, members, epochs }: GroupDescription, isVerbose: boolean): string[] {
  const hasInstances = members.some(({ instanceId }) => instanceId !== null)
  const details = { isShown: isVerbose }
  const columns: Column<MemberDescription>[] = [
    groupColumn(groupId),
    { title: 'CONSUMER-ID', fits: 15, cell: ({ memberId }) => memberId },
    {
      title: 'GROUP-INSTANCE-ID',
      fits: 17,
      isShown: hasInstances,
      cell: ({ instanceId }) => instanceId ?? '',
    },
    ...CLIENT_COLUMNS,
    { title: '#PARTITIONS', width: 15, cell: ({ assignment }) => assignment.length },
    { title: 'CURRENT-EPOCH', width: 15, ...details, cell: ({ epoch }) => epoch ?? MISSING },
    {
      title: 'CURRENT-ASSIGNMENT',
      fits: 20,
      ...details,
      cell: ({ assignment }) => formatAssignment(assignment) || MISSING,
    },
    { title: 'TARGET-EPOCH', width: 15, ...details, cell: () => epochs?.assignment ?? MISSING },
    {
      title: 'TARGET-ASSIGNMENT',
      fits: 20,
      ...details,
      cell: ({ target }) => formatAssignment(target ?? []) || MISSING,
    },
  ]
  const end = isVerbose ? '' : ' '
  return ['', ...grid(columns, members).map((line) => line + end)]
}

async function resetOffsets(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const hasScope = ['topic', 'all-topics', 'from-file'].some((option) => options.has(option))
  if (!hasScope) {
    throw new UsageError('Say which offsets to reset, with --topic, --all-topics or --from-file.')
  }
  const planned = new Map<string, readonly Position[]>()
  for (const groupId of await groupsOf(client, options)) {
    const state = await stateForReset(describeConsumerGroups(client, [groupId]))
    if (state !== 'Empty') {
      context.print(`\n${ToolPhrase.activeAtReset(groupId, state)}`)
      planned.set(groupId, [])
      continue
    }
    const positions = await newPositions(client, groupId, options, context, () =>
      committedOffsets(client, groupId),
    )
    if (options.has('execute')) await commitOffsets(client, { groupId }, positions)
    planned.set(groupId, positions)
  }
  if (!options.has('execute') && !options.has('dry-run')) {
    context.terminal.complain(
      'WARN: No offset was changed, because the option --execute is missing.\n',
    )
  }
  printResets(planned, options, context)
}

async function forgetOffsets(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const groupId = options.required('group')
  const words = options.all('topic')
  if (words.length === 0) {
    throw new UsageError('Say which offsets to delete, with --topic.')
  }
  const statuses: {
    topic: string
    partition: number | string
    refusal: BrokerError | undefined
  }[] = []
  const partitions: TopicPartition[] = []
  for (const word of words) {
    try {
      pushAll(partitions, await partitionsOf(client, [word]))
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      statuses.push({ topic: word, partition: MISSING, refusal: error })
    }
  }
  const results = await deleteOffsets(client, groupId, partitions).catch((error: unknown) => {
    if (!(error instanceof BrokerError)) throw error
    return partitions.map((partition) => ({ ...partition, refusal: error }))
  })
  const failure = results.find(({ refusal }) => refusal !== undefined)?.refusal
  context.print(
    failure === undefined ? ToolPhrase.offsetsDeleted(groupId) : `\nError: ${reasonOf(failure)}`,
  )
  pushAll(statuses, results)
  const columns: Column<(typeof statuses)[number]>[] = [
    { title: 'TOPIC', width: 15, cell: ({ topic }) => topic },
    { title: 'PARTITION', width: 10, cell: ({ partition }) => partition },
    {
      title: 'STATUS',
      width: 15,
      cell: ({ refusal }) => (refusal === undefined ? 'Successful' : `Error: ${javaText(refusal)}`),
    },
  ]
  for (const line of ['', ...grid(columns, statuses)]) context.print(context.shown(line))
}

function reasonOf({ code, message }: BrokerError): string {
  if (isOfGroup(code)) return message
  return OF_PARTITIONS.has(code)
    ? 'Some offsets were not deleted. The table gives the reason for each partition.'
    : `The broker answered the deletion with ${errorName(code)}.`
}

const OF_PARTITIONS: ReadonlySet<number> = new Set([
  ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])
