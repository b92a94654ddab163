import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import {
  describeShareGroups,
  type GroupDescription,
  type MemberDescription,
} from '../../../client/group-descriptions.ts'
import { deleteGroups, listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  type ForgottenTopic,
  forgetShareOffsets,
  moveShareGroup,
  type ShareProgress,
  shareProgress,
} from '../../../client/share-offsets.ts'
import { inOrder } from '../../../client/topic-partition.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { PlainFailure } from '../tool-failure.ts'
import { type Column, grid } from './columns.ts'
import { javaText } from './exceptions.ts'
import { isOfGroup, printDeletion, printGroups } from './group-actions.ts'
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
import { formatAssignment } from './partition-words.ts'
import { ToolPhrase } from './phrases.ts'

const ACTIONS = ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets'] as const
const STATES = ['Empty', 'Stable', 'Dead']

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    list: { doc: 'list all share groups' },
    describe: { doc: 'show the offsets and lag of groups, or their --members or --state' },
    delete: { doc: 'delete groups without members' },
    'reset-offsets': { doc: 'change the offsets of a group without members' },
    'delete-offsets': { doc: 'delete the offsets of topics' },
    group: { argument: 'ID', doc: 'a group; repeatable' },
    'all-groups': { doc: 'all share groups' },
    topic: {
      argument: 'NAME[:P,…]',
      doc: 'a topic; with --reset-offsets also some of its partitions; repeatable',
    },
    'all-topics': { doc: 'all topics that the group has subscribed to' },
    members: { doc: 'describe the members' },
    offsets: { doc: 'describe the offsets (the default)' },
    state: {
      argument: 'STATE,…',
      isOptional: true,
      doc: 'describe or list the state, or list only groups in these states',
    },
    verbose: { doc: 'show more details' },
    ...resetOptions,
    timeout: { argument: 'MS', doc: 'how long temporary errors are retried' },
  },
  className: 'org.apache.kafka.tools.consumer.group.ShareGroupCommand',
  failure: {
    prefix: ToolPhrase.groupCommandFailed('share'),
    to: 'output',
    namesException: (args) => args.includes('--describe'),
    exitCode: 0,
  },
  async run(options, context) {
    const action = chosenOption(options, ACTIONS)
    refuseTogether(options, [['topic', 'delete']])
    for (const names of REQUIRED[action]) chosenOption(options, names)
    const client = await connect(options, context)
    await actionOf[action](client, options, context)
  },
}

/** Exactly one option of each row must be given. */
const REQUIRED: Readonly<Record<(typeof ACTIONS)[number], readonly (readonly string[])[]>> = {
  list: [],
  describe: [['all-groups', 'group']],
  delete: [['all-groups', 'group']],
  'reset-offsets': [
    ['group'],
    ['dry-run', 'execute'],
    ['all-topics', 'from-file', 'topic'],
    ['from-file', 'to-current', 'to-datetime', 'to-earliest', 'to-latest', 'to-offset'],
  ],
  'delete-offsets': [['group'], ['topic']],
}

const actionOf: Readonly<Record<(typeof ACTIONS)[number], Action>> = {
  list: (client, options, context) => printGroups(client, 'share', STATES, options, context),
  describe,
  async delete(client, options, { print }) {
    const listed = new Map((await listShareGroups(client)).map((each) => [each.groupId, each]))
    const groupIds = options.has('all-groups') ? [...listed.keys()] : options.all('group')
    const results = new Map<string, BrokerError | undefined>()
    const deletable = groupIds.filter((groupId) => {
      const error = errorOfDeleting(groupId, listed.get(groupId)?.state)
      if (error !== undefined) results.set(groupId, error)
      return error === undefined
    })
    for (const [groupId, error] of await deleteGroups(client, deletable)) {
      results.set(groupId, error)
    }
    printDeletion('share', results, print)
  },
  'reset-offsets': resetOffsets,
  'delete-offsets': deleteOffsets,
}

function listShareGroups(client: KafkaClient) {
  return listGroups(client, { types: ['share'] })
}

/** Returns an error unless this is an empty share group. The broker would delete any kind. */
function errorOfDeleting(groupId: string, state: string | undefined): BrokerError | undefined {
  if (state === undefined) {
    return new BrokerError(
      ErrorCode.GROUP_ID_NOT_FOUND,
      `No share group is named '${groupId}'. --list shows their names.`,
    )
  }
  if (state === 'Empty') return undefined
  return new BrokerError(ErrorCode.NON_EMPTY_GROUP, stillActive(groupId))
}

function stillActive(groupId: string): string {
  return `The share group '${groupId}' still has members. Stop its consumers first.`
}

async function describe(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const groupIds = options.has('all-groups')
    ? (await listShareGroups(client)).map(({ groupId }) => groupId)
    : [...options.all('group')].sort()
  const isVerbose = options.has('verbose')
  for (const group of await describeShareGroups(client, groupIds)) {
    const { groupId, state, members } = group
    if (options.has('members') || options.has('state')) {
      if (state === 'Empty') {
        context.complain(`\n${ToolPhrase.noMembers('Share', groupId)}`)
      }
      const hasMembers = options.has('members')
      if (hasMembers && members.length === 0) continue
      const lines = hasMembers ? memberTable(group, isVerbose) : stateTable(group, isVerbose)
      for (const line of lines) context.print(context.shown(line))
      continue
    }
    const partitions = await shareProgress(client, groupId)
    if (partitions.length === 0) {
      context.print(`\n${ToolPhrase.noShareOffsets(groupId)}`)
      continue
    }
    for (const line of offsetTable(groupId, partitions, isVerbose))
      context.print(context.shown(line))
  }
}

function offsetTable(
  groupId: string,
  partitions: readonly ShareProgress[],
  isVerbose: boolean,
): string[] {
  // A partition that the group has not read yet shows `-` in these columns.
  const ifRead = (value: (partition: ShareProgress) => number | undefined) => {
    return (partition: ShareProgress) =>
      partition.offset === undefined ? MISSING : (value(partition) ?? MISSING)
  }
  const epoch = ifRead(({ leaderEpoch }) => leaderEpoch)
  const columns: Column<ShareProgress>[] = [
    groupColumn(groupId),
    ...PARTITION_COLUMNS,
    { title: 'LEADER-EPOCH', width: 13, isShown: isVerbose, cell: epoch },
    { title: 'START-OFFSET', width: 13, cell: ifRead(({ offset }) => offset) },
    { title: 'LAG', cell: ifRead(({ lag }) => lag) },
  ]
  return ['', ...grid(columns, inOrder(partitions))]
}

function memberTable({ groupId, members }: GroupDescription, isVerbose: boolean): string[] {
  const columns: Column<MemberDescription>[] = [
    groupColumn(groupId),
    { title: 'CONSUMER-ID', fits: 15, cell: ({ memberId }) => memberId },
    ...CLIENT_COLUMNS,
    { title: '#PARTITIONS', width: 12, cell: ({ assignment }) => assignment.length },
    {
      title: 'MEMBER-EPOCH',
      width: 13,
      isShown: isVerbose,
      cell: ({ epoch }) => epoch ?? MISSING,
    },
    { title: 'ASSIGNMENT', cell: ({ assignment }) => formatAssignment(assignment) },
  ]
  const sorted = [...members].sort((left, right) => (left.memberId < right.memberId ? -1 : 1))
  return ['', ...grid(columns, sorted)]
}

async function resetOffsets(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const groupId = options.required('group')
  const state = await stateForReset(describeShareGroups(client, [groupId])).catch(
    (error: unknown) => {
      throw error instanceof BrokerError ? new PlainFailure(error.message) : error
    },
  )
  if (state !== 'Empty') throw new PlainFailure(stillActive(groupId))
  const positions = await newPositions(client, groupId, options, context, () =>
    shareProgress(client, groupId),
  )
  if (options.has('execute')) await moveShareGroup(client, groupId, positions)
  printResets(new Map(positions.length === 0 ? [] : [[groupId, positions]]), options, context)
}

/** Errors that are printed only in their topic's row, and not as a general failure. */
const OF_TOPICS: ReadonlySet<number> = new Set([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])

async function deleteOffsets(
  client: KafkaClient,
  options: ParsedOptions,
  { print, shown }: ToolContext,
) {
  const topics = [...new Set(options.all('topic'))].sort()
  const results = await forgetShareOffsets(client, options.required('group'), topics).catch(
    (error: unknown) => {
      if (!(error instanceof BrokerError)) throw error
      return topics.map((topic) => ({ topic, refusal: error }))
    },
  )
  const failure = results.find(({ refusal }) => refusal !== undefined)?.refusal
  if (failure !== undefined && !OF_TOPICS.has(failure.code)) {
    print(
      isOfGroup(failure.code)
        ? `\nError: ${failure.message}`
        : `\nError: The broker answered the deletion with ${javaText(failure)}`,
    )
  }
  const columns: Column<ForgottenTopic>[] = [
    { title: 'TOPIC', fits: 15, cell: ({ topic }) => topic },
    {
      title: 'STATUS',
      cell: ({ refusal }) => (refusal === undefined ? 'Successful' : `Error: ${refusal.message}`),
    },
  ]
  for (const line of ['', ...grid(columns, results)]) print(shown(line))
}
