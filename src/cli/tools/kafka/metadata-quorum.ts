import { ZERO_UUID } from '#protocol'
import { hostPort, isAllInterfaces } from '../../../base/host-port.ts'
import { describeCluster } from '../../../client/cluster-info.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  addVoter,
  type ControllerListener,
  describeQuorum,
  type Quorum,
  type QuorumReplica,
  removeVoter,
} from '../../../client/quorum.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { listenersOf } from '../../../config/listeners.ts'
import { hasRole } from '../../../config/node-roles.ts'
import { NodeDisk } from '../../../env/node/disk/disk.ts'
import { hostname } from '../../../env/node/net/network-host.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { table } from './columns.ts'
import { connect, controllerOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'
import { directoriesOf, metaOf, serverConfig } from './server-config.ts'

export const command: KafkaTool = {
  usage: 'describe | add-controller | remove-controller',
  options: {
    ...controllerOptions,
    'command-config': {
      argument: 'FILE',
      doc: 'client properties; for add-controller, the server.properties of the controller to add',
    },
    status: { doc: 'describe the leader, the voters and the observers' },
    replication: { doc: 'describe how far each replica of the metadata log is' },
    'human-readable': { doc: 'with --replication: show how long ago, not when' },
    'controller-id': { short: 'i', argument: 'ID', doc: 'the controller to remove' },
    'controller-directory-id': {
      short: 'd',
      argument: 'ID',
      doc: 'the id of its metadata directory, as --replication shows it',
    },
    'dry-run': { doc: 'only print what would be done' },
  },
  takesLastValue: true,
  className: 'org.apache.kafka.tools.MetadataQuorumCommand',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const [verb, extra] = options.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    const client = await connect(options, context)
    if (verb === 'describe') context.print(await describe(client, options, context))
    else if (verb === 'add-controller') context.print(await add(client, options, context))
    else if (verb === 'remove-controller') context.print(await remove(client, options))
    else throw new UsageError('expected describe, add-controller or remove-controller')
  },
}

async function describe(
  client: KafkaClient,
  options: ParsedOptions,
  { world }: ToolContext,
): Promise<string> {
  const isReadable = options.has('human-readable')
  if (options.has('status') === options.has('replication')) {
    throw new UsageError('describe needs either --status or --replication')
  }
  if (options.has('replication')) {
    const quorum = await describeQuorum(client)
    return replicationOf(quorum, isReadable ? world.clock.now() : undefined)
  }
  if (isReadable) {
    throw new UsageError('--status shows no times. Remove --human-readable, or use --replication.')
  }
  const { clusterId } = await describeCluster(client)
  return statusOf(clusterId, await describeQuorum(client))
}

function statusOf(clusterId: string, quorum: Quorum): string {
  const { leader, leaderEpoch, highWatermark, voters, observers } = quorum
  const last = voters.reduce((least, each) =>
    each.logEndOffset < least.logEndOffset ? each : least,
  )
  const isKnown = leader.lastCaughtUpMs >= 0 && last.lastCaughtUpMs >= 0
  const lagMs = isKnown ? leader.lastCaughtUpMs - last.lastCaughtUpMs : -1
  const facts = [
    ['ClusterId', clusterId],
    ['LeaderId', leader.id],
    ['LeaderEpoch', leaderEpoch],
    ['HighWatermark', highWatermark],
    ['MaxFollowerLag', leader.logEndOffset - last.logEndOffset],
    ['MaxFollowerLagTimeMs', last === leader ? 0 : lagMs],
    ['CurrentVoters', `[${voters.map(replicaText).join(', ')}]`],
    ['CurrentObservers', `[${observers.map(replicaText).join(', ')}]`],
  ]
  return facts.map(([name, value]) => `${name}:`.padEnd(24) + value).join('\n')
}

function replicaText({ id, directoryId, listeners }: QuorumReplica): string {
  const endpoints = listeners.map((listener) => `"${listenerText(listener)}"`).join(', ')
  const facts = [
    `"id": ${id}`,
    ...(directoryId === ZERO_UUID ? [] : [`"directoryId": "${directoryId}"`]),
    ...(endpoints === '' ? [] : [`"endpoints": [${endpoints}]`]),
  ]
  return `{${facts.join(', ')}}`
}

function listenerText({ name, host, port }: ControllerListener): string {
  return `${name}://${hostPort(host, port)}`
}

/** Formats the table of --replication. With `nowMs`, times are shown as "N ms ago". */
function replicationOf({ leader, voters, observers }: Quorum, nowMs: number | undefined): string {
  const time = (atMs: number) => {
    if (nowMs === undefined || atMs < 0) return String(atMs)
    if (atMs <= nowMs) return `${nowMs - atMs} ms ago`
    throw new ToolFailure(
      `A replica's time is ${atMs - nowMs} ms ahead of this machine's. Synchronize the clocks, or remove --human-readable.`,
    )
  }
  const cells = (replica: QuorumReplica, status: string) => [
    replica.id,
    replica.directoryId,
    replica.logEndOffset,
    leader.logEndOffset - replica.logEndOffset,
    time(replica.lastFetchMs),
    time(replica.lastCaughtUpMs),
    status,
  ]
  const times = ['LastFetchTimestamp', 'LastCaughtUpTimestamp']
  return table(
    ['NodeId', 'DirectoryId', 'LogEndOffset', 'Lag', ...times, 'Status'],
    [
      cells(leader, 'Leader'),
      ...voters.filter((each) => each !== leader).map((each) => cells(each, 'Follower')),
      ...observers.map((each) => cells(each, 'Observer')),
    ],
  )
}

async function add(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<string> {
  const path = options.one('command-config')
  if (path === undefined) {
    throw new UsageError(
      'add-controller needs the configuration of the controller in --command-config',
    )
  }
  const config = serverConfig(path, context)
  if (!hasRole(config, 'controller')) {
    throw new ToolFailure(`${path} is not the configuration of a controller`)
  }
  const id = config.get('node.id')
  const [first = ''] = directoriesOf(config)
  const directory = config.get('metadata.log.dir') ?? first
  const directoryId = metaOf(new NodeDisk(), directory)?.directoryId
  if (directoryId === undefined) {
    throw new ToolFailure(
      `${directory} has no meta.properties with a directory id. Format it with kafka-storage, and start the controller first.`,
    )
  }
  const listeners = controllerListeners(config)
  const isDry = options.has('dry-run')
  if (!isDry) await addVoter(client, { id, directoryId }, listeners)
  const endpoints = listeners.map(listenerText).join(', ')
  return isDry
    ? `Without --dry-run, controller ${id} would be added at ${endpoints}, with the directory id ${directoryId}.`
    : ToolPhrase.controllerAdded(id, directoryId, endpoints)
}

function controllerListeners(config: BrokerConfig): ControllerListener[] {
  try {
    return listenersOf(config)
      .filter(({ isController }) => isController)
      .map(({ name, host, port, advertised }) => {
        const told = advertised ?? { host, port }
        return { name, host: isAllInterfaces(told.host) ? hostname() : told.host, port: told.port }
      })
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ToolFailure(error.message)
  }
}

async function remove(client: KafkaClient, options: ParsedOptions): Promise<string> {
  const id = options.number('controller-id')
  if (id === undefined) {
    throw new UsageError('remove-controller needs the id of the controller in --controller-id.')
  }
  const directoryId = options.required('controller-directory-id')
  if (!/^[\w-]{22}$/.test(directoryId)) {
    throw new UsageError(`--controller-directory-id must be a UUID in base64, not "${directoryId}"`)
  }
  const isDry = options.has('dry-run')
  if (!isDry) await removeVoter(client, { id, directoryId })
  return isDry
    ? `Without --dry-run, controller ${id} with the directory id ${directoryId} would be removed.`
    : ToolPhrase.controllerRemoved(id, directoryId)
}
