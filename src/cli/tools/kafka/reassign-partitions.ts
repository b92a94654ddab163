import { ErrorCode } from '#protocol'
import { countWithNoun } from '../../../base/plural.ts'
import { describeCluster } from '../../../client/cluster-info.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { describeLogDirs, moveReplica, type Placement } from '../../../client/log-dirs.ts'
import {
  type Assigned,
  listReassignments,
  type Move,
  reassignPartitions,
} from '../../../client/reassignments.ts'
import { inOrder, partitionKey, type TopicPartition } from '../../../client/topic-partition.ts'
import { describeTopics } from '../../../client/topics.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { partitionsInFile, topicsInFile } from '../json-file.ts'
import { PlainFailure, ToolFailure } from '../tool-failure.ts'
import { wordsOf } from './group-actions.ts'
import {
  type Action,
  chosenOption,
  connect,
  controllerOptions,
  type KafkaTool,
} from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'
import { clearThrottles, throttleMoves, throttleReplication } from './reassignment-throttles.ts'

const ACTIONS = ['generate', 'execute', 'verify', 'cancel', 'list'] as const

export const command: KafkaTool = {
  options: {
    ...controllerOptions,
    'bootstrap-controller': {
      ...controllerOptions['bootstrap-controller'],
      doc: 'with --list or --cancel: controllers to connect to, in place of brokers',
    },
    generate: { doc: 'propose an assignment for the partitions of topics' },
    execute: { doc: 'start the reassignment in the file' },
    verify: { doc: 'show the progress of the reassignment in the file' },
    cancel: { doc: 'cancel the reassignment in the file' },
    list: { doc: 'list all reassignments in progress' },
    'reassignment-json-file': {
      argument: 'FILE',
      doc: '{"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1, 2]}]}; with "log_dirs", also moves replicas to these directories',
    },
    'topics-to-move-json-file': {
      argument: 'FILE',
      doc: 'with --generate: {"version": 1, "topics": [{"topic": "t"}]}',
    },
    'broker-list': { argument: 'ID,…', doc: 'with --generate: the brokers to use' },
    additional: { doc: 'with --execute: also while other reassignments are in progress' },
    throttle: {
      argument: 'BYTES',
      doc: 'with --execute: maximum bytes per second between brokers, until --verify finds that everything has moved',
    },
    'replica-alter-log-dirs-throttle': {
      argument: 'BYTES',
      doc: 'with --execute: the same between the log directories of a broker',
    },
    'disallow-replication-factor-change': {
      doc: 'with --execute: refuse to change the number of replicas of a partition',
    },
    'preserve-throttles': { doc: 'with --verify or --cancel: keep the throttles' },
    'disable-rack-aware': { doc: 'accepted, but racks are never considered' },
    timeout: { argument: 'MS', doc: 'accepted, without effect' },
  },
  className: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  failure: { prefix: 'Error: ', to: 'output' },
  async run(options, context) {
    const action = chosenOption(options, ACTIONS)
    if (options.has('bootstrap-controller') && action !== 'list' && action !== 'cancel') {
      throw new PlainFailure(
        `--${action} needs --bootstrap-server: controllers only take --list and --cancel.`,
      )
    }
    if (action === 'generate') {
      options.required('topics-to-move-json-file')
      options.required('broker-list')
    } else if (action !== 'list') {
      options.required('reassignment-json-file')
    }
    const client = await connect(options, context)
    await actionOf[action](client, options, context)
  },
}

const actionOf: Readonly<Record<(typeof ACTIONS)[number], Action>> = {
  generate,
  execute,
  verify,
  cancel,
  async list(client, _given, context) {
    const active = await listReassignments(client)
    if (active.length === 0) {
      context.print(ToolPhrase.noReassignments)
      return
    }
    context.print(ToolPhrase.reassignments)
    for (const each of inOrder(active)) {
      const adding = each.addingReplicas.length === 0 ? '' : ` adding: ${each.addingReplicas}.`
      const removing =
        each.removingReplicas.length === 0 ? '' : ` removing: ${each.removingReplicas}.`
      context.print(`${partitionKey(each)}: replicas: ${each.replicas}.${adding}${removing}`)
    }
  },
}

interface Wanted extends Assigned {
  readonly logDirs: readonly string[]
}

/** Stands for a directory that the broker chooses. */
const ANY_DIRECTORY = 'any'

function placementsOf({ topic, partition, replicas, logDirs }: Wanted): Placement[] {
  return replicas.flatMap((brokerId, index) => {
    const logDir = logDirs[index] ?? ANY_DIRECTORY
    return logDir === ANY_DIRECTORY ? [] : [{ topic, partition, brokerId, logDir }]
  })
}

async function generate(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const topics = topicsInFile(context, options.required('topics-to-move-json-file'))
  const listed = new Set(wordsOf(options.required('broker-list')).map(Number))
  const available = (await describeCluster(client)).brokers.map(({ id }) => id)
  const brokers = available.filter((id) => listed.has(id))
  const described = await describeTopics(client, topics)
  const current = described.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partition, replicas }) => ({ topic, partition, replicas })),
  )
  const largest = current.reduce((most, { replicas }) => Math.max(most, replicas.length), 0)
  if (largest > brokers.length) {
    throw new ToolFailure(
      `A partition has ${countWithNoun(largest, 'replica')}, but --broker-list names only ${brokers.length} of the cluster's brokers. Add more of them.`,
    )
  }
  // Each partition starts at the next broker, to spread the leaders.
  const proposed = current.map(({ topic, partition, replicas }, index) => ({
    topic,
    partition,
    replicas: replicas.map((_, place) => brokers[(index + place) % brokers.length] ?? 0),
  }))
  context.print(ToolPhrase.currentAssignment)
  context.print(`${assignmentJson(current, await directoriesOf(client))}\n`)
  context.print(ToolPhrase.proposedAssignment)
  context.print(assignmentJson(proposed, new Map()))
}

async function execute(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const { print } = context
  const wanted = movesOf(options, context)
  const replicationRate = options.number('throttle', -1) ?? -1
  const moveRate = options.number('replica-alter-log-dirs-throttle', -1) ?? -1
  const active = await listReassignments(client)
  if (!options.has('additional') && active.length > 0) {
    throw new ToolFailure(
      `${ToolPhrase.otherReassignment} Wait until --list shows none, or add --additional to start this one anyway or to change a throttle.`,
    )
  }
  await requireBrokers(client, wanted)
  const current = await assignmentOf(client, wanted)
  print(`${ToolPhrase.currentAssignment}\n`)
  print(`${assignmentJson(current, await directoriesOf(client))}\n`)
  print(ToolPhrase.saveForRollback)
  const placements = wanted.flatMap(placementsOf)
  if (replicationRate >= 0 || moveRate >= 0) {
    print(
      'Warning: The throttle does not end by itself. Repeat --verify until everything has moved, and it clears the throttle.',
    )
  }
  if (replicationRate >= 0) {
    await throttleReplication(client, { active, current, wanted }, replicationRate, context)
    print(ToolPhrase.throttleSet('inter-broker', replicationRate))
  }
  if (moveRate >= 0) {
    await throttleMoves(client, new Set(placements.map(({ brokerId }) => brokerId)), moveRate)
    print(ToolPhrase.throttleSet('replica-alter-dir', moveRate))
  }
  await carryOut(client, wanted, !options.has('disallow-replication-factor-change'))
  const noun = wanted.length === 1 ? 'reassignment' : 'reassignments'
  print(ToolPhrase.reassignmentStarted(noun, named(wanted)))
  await startMoves(client, placements, context)
}

/** Throws for an unknown broker id, before throttles are set for a reassignment that would fail. */
async function requireBrokers(client: KafkaClient, wanted: readonly Assigned[]): Promise<void> {
  const known = new Set((await describeCluster(client)).brokers.map(({ id }) => id))
  const unknown = wanted.flatMap(({ replicas }) => replicas).find((id) => !known.has(id))
  if (unknown === undefined) return
  throw new ToolFailure(
    `The file names broker ${unknown}, which the cluster does not have. Choose from ${[...known].join(', ')}.`,
  )
}

async function startMoves(
  client: KafkaClient,
  placements: readonly Placement[],
  { print }: ToolContext,
): Promise<void> {
  for (const placement of placements) {
    await moveReplica(client, placement)
    const { brokerId, logDir } = placement
    print(ToolPhrase.moveStarted(logDir, partitionKey(placement), brokerId))
  }
}

async function cancel(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const wanted = movesOf(options, context)
  const placements = wanted.flatMap(placementsOf)
  if (options.has('bootstrap-controller') && placements.length > 0) {
    throw new PlainFailure(
      'Controllers do not know "log_dirs": remove them, or use --bootstrap-server.',
    )
  }
  const meant = new Set(wanted.map(partitionKey))
  const active = (await listReassignments(client)).filter((each) => meant.has(partitionKey(each)))
  if (active.length === 0) {
    context.print(ToolPhrase.nothingToCancel('reassignments'))
  } else {
    await carryOut(
      client,
      active.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
    )
    const noun = active.length === 1 ? 'reassignment' : 'reassignments'
    context.print(ToolPhrase.reassignmentCancelled(noun, named(active)))
  }
  const origins = await originsOf(client, placements)
  // As in Java's tool, this line has no line break.
  if (origins.length === 0) {
    context.terminal.write(ToolPhrase.nothingToCancel('moves'))
  }
  await startMoves(client, origins, context)
  // The active reassignments are passed too: at a controller, only they name the source brokers.
  if (!options.has('preserve-throttles'))
    await clearThrottles(client, [...wanted, ...active], context)
}

/** Returns the current directories of those replicas that are moving to another one. */
async function originsOf(
  client: KafkaClient,
  placements: readonly Placement[],
): Promise<Placement[]> {
  if (placements.length === 0) return []
  const moving = await directoriesOf(client, true)
  const current = await directoriesOf(client)
  return placements.flatMap((placement) => {
    const replica = replicaKey(placement)
    const logDir = current.get(replica)
    return moving.has(replica) && logDir !== undefined ? [{ ...placement, logDir }] : []
  })
}

async function verify(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const wanted = movesOf(options, context)
  const active = new Set((await listReassignments(client)).map(partitionKey))
  const current = new Map(
    (await assignmentOf(client, wanted)).map((each) => [partitionKey(each), each]),
  )
  context.print(ToolPhrase.reassignmentStatus)
  for (const move of inOrder(wanted)) {
    const name = partitionKey(move)
    const { replicas = [] } = current.get(name) ?? {}
    if (active.has(name)) {
      context.print(ToolPhrase.stillMoving('partition', name))
    } else if (replicas.join() === move.replicas.join()) {
      context.print(ToolPhrase.partitionMoved(name))
    } else {
      context.print(ToolPhrase.partitionNotMoving(name, replicas, move.replicas))
    }
  }
  const placements = inOrder(wanted).flatMap(placementsOf)
  const areInPlace = await verifyPlacements(client, placements, context)
  context.print('')
  // Throttles stay while any reassignment is active, since they may be for that of another file.
  if (active.size === 0 && areInPlace && !options.has('preserve-throttles')) {
    await clearThrottles(client, wanted, context)
  }
}

/** Resolves to whether no replica is still moving. */
async function verifyPlacements(
  client: KafkaClient,
  placements: readonly Placement[],
  { print }: ToolContext,
): Promise<boolean> {
  if (placements.length === 0) return true
  const moving = await directoriesOf(client, true)
  const current = await directoriesOf(client)
  for (const placement of placements) {
    const { brokerId, logDir } = placement
    const name = partitionKey(placement)
    const replica = replicaKey(placement)
    if (moving.has(replica)) {
      print(ToolPhrase.stillMoving('replica', replica))
    } else if (current.get(replica) === logDir) {
      print(ToolPhrase.replicaMoved(replica))
    } else {
      print(ToolPhrase.replicaNotMoving(name, brokerId, current.get(replica), logDir))
    }
  }
  return !placements.some((placement) => moving.has(replicaKey(placement)))
}

function movesOf(options: ParsedOptions, context: ToolContext): Wanted[] {
  const path = options.required('reassignment-json-file')
  return partitionsInFile(context, path).map(({ topic, partition, replicas, logDirs = [] }) => {
    if (replicas === undefined) {
      throw new ToolFailure(`${path}: ${topic}-${partition} has no "replicas"`)
    }
    if (new Set(replicas).size < replicas.length) {
      throw new ToolFailure(`${path}: ${topic}-${partition} has a broker twice in "replicas"`)
    }
    if (logDirs.length > 0 && logDirs.length !== replicas.length) {
      throw new ToolFailure(`${path}: ${topic}-${partition} needs one of "log_dirs" per replica`)
    }
    return { topic, partition, replicas, logDirs }
  })
}

async function assignmentOf(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
): Promise<Assigned[]> {
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  const meant = new Set(partitions.map(partitionKey))
  return (await describeTopics(client, topics))
    .flatMap(({ name: topic, partitions: own }) =>
      own.map(({ partition, replicas }) => ({ topic, partition, replicas })),
    )
    .filter((each) => meant.has(partitionKey(each)))
}

async function carryOut(
  client: KafkaClient,
  moves: readonly Move[],
  mayChangeFactor = true,
): Promise<void> {
  const results = await reassignPartitions(client, moves, mayChangeFactor)
  const failures = results.flatMap(({ refusal, ...partition }) =>
    refusal === undefined || refusal.code === ErrorCode.NO_REASSIGNMENT_IN_PROGRESS
      ? []
      : [`${partitionKey(partition)}: ${refusal.message}`],
  )
  if (failures.length > 0) {
    throw new ToolFailure(
      `The cluster refused the change for these partitions:\n${failures.join('\n')}`,
    )
  }
}

function replicaKey(placement: Omit<Placement, 'logDir'>): string {
  return `${partitionKey(placement)}-${placement.brokerId}`
}

/**
 * Returns the log directory of each replica, by partition and broker; with `isFuture`, the one to
 * which it is moving.
 */
async function directoriesOf(
  client: KafkaClient,
  isFuture = false,
): Promise<ReadonlyMap<string, string>> {
  const brokers = await describeLogDirs(client)
  return new Map(
    brokers.flatMap(({ brokerId, directories }) =>
      directories.flatMap(({ logDir, topics }) =>
        topics.flatMap(({ name: topic, partitions }) =>
          partitions
            .filter(({ isFutureKey }) => isFutureKey === isFuture)
            .map(({ partitionIndex: partition }): [string, string] => [
              replicaKey({ topic, partition, brokerId }),
              logDir,
            ]),
        ),
      ),
    ),
  )
}

function assignmentJson(
  assignment: readonly Assigned[],
  directories: ReadonlyMap<string, string>,
): string {
  const partitions = inOrder(assignment).map((each) => ({
    topic: each.topic,
    partition: each.partition,
    replicas: each.replicas,
    log_dirs: each.replicas.map(
      (brokerId) => directories.get(replicaKey({ ...each, brokerId })) ?? ANY_DIRECTORY,
    ),
  }))
  return JSON.stringify({ version: 1, partitions })
}

function named(partitions: readonly TopicPartition[]): string {
  return inOrder(partitions).map(partitionKey).join(',')
}
