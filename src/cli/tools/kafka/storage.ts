import { join } from 'node:path'
import type { MetadataRecord } from '#protocol'
import { randomUuid } from '#protocol'
import { writeMetaProperties } from '../../../broker/log/directories/meta-properties.ts'
import { writeFirstRecords, writeFirstVoters } from '../../../broker/quorum/first-records.ts'
import { CONTROLLER_NAME, quorumPlace } from '../../../broker/quorum/quorum-config.ts'
import { type Voter, VoterSet } from '../../../broker/quorum/voter-set.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { listenersOf } from '../../../config/listeners.ts'
import { NodeDisk } from '../../../env/node/disk/disk.ts'
import { hostname } from '../../../env/node/net/network-host.ts'
import {
  credentialFrom,
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  newSalt,
  SCRAM_CODES,
  saltedPassword,
} from '../../../security/sasl/scram.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext, ToolWorld } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type KafkaTool, refuseTogether } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'
import { directoriesOf, metaOf, serverConfig } from './server-config.ts'

export const command: KafkaTool = {
  usage: 'format -t ID -c FILE | info -c FILE | random-uuid [OPTIONS]',
  options: {
    config: { short: 'c', argument: 'FILE', doc: "the broker's server.properties" },
    'cluster-id': { short: 't', argument: 'ID', doc: 'id of the cluster, the same for all nodes' },
    'add-scram': {
      short: 'S',
      argument: 'SCRAM-SHA-512=[name=U,password=P]',
      doc: 'an initial user, also with SCRAM-SHA-256; repeatable',
    },
    'ignore-formatted': { short: 'g', doc: 'skip directories that are already formatted' },
    'release-version': { short: 'r', argument: 'VERSION', doc: 'accepted, without effect' },
    feature: { short: 'f', argument: 'NAME=LEVEL', doc: 'accepted, without effect' },
    standalone: { short: 's', doc: 'the node begins a cluster, which other controllers may join' },
    'initial-controllers': {
      short: 'I',
      argument: 'ID@HOST:PORT:DIRECTORY,…',
      doc: 'the controllers that begin a cluster together, with a new id for the directory of each; the same for all nodes',
    },
    'no-initial-controllers': {
      short: 'N',
      doc: 'the node joins the cluster of its bootstrap servers, or begins one with its configured voters',
    },
  },
  takesLastValue: true,
  className: 'kafka.tools.StorageTool',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const [command, ...rest] = options.words
    if (rest.length > 0) throw new UsageError(`unexpected argument "${rest[0]}"`)
    if (command === 'random-uuid') context.print(randomUuid(context.world.random))
    else if (command === 'format') await format(options, context)
    else if (command === 'info') info(options, context)
    else throw new UsageError('expected random-uuid, format or info')
  },
}

async function format(options: ParsedOptions, context: ToolContext): Promise<void> {
  const { world } = context
  const clusterId = options.required('cluster-id')
  const config = serverConfig(options.required('config'), context)
  refuseTogether(options, [
    ['standalone', 'initial-controllers'],
    ['standalone', 'no-initial-controllers'],
    ['initial-controllers', 'no-initial-controllers'],
  ])
  const listed = options.one('initial-controllers')?.split(',').map(controllerOf)
  const users = options.all('add-scram').map((text) => credentialOf(text, world))
  const disk = new NodeDisk()
  const nodeId = config.get('node.id')
  if (options.has('standalone')) requireSameVoters(config, 'standalone', [nodeId])
  if (listed !== undefined) {
    const ids = listed.map(({ id }) => id)
    if (new Set(ids).size < ids.length) {
      throw new UsageError('--initial-controllers names a node twice')
    }
    requireSameVoters(config, 'initial-controllers', ids)
  }
  // An empty set of voters is stored, so the node does not take its bootstrap server for itself.
  const named = options.has('no-initial-controllers') && looksForQuorum(config) ? [] : listed
  const directories = directoriesOf(config)
  const unformatted = directories.filter((directory) => {
    const meta = metaOf(disk, directory)
    if (meta === undefined) return true
    if (meta.clusterId !== clusterId) {
      throw new ToolFailure(
        ToolPhrase.otherCluster(join(directory, 'meta.properties'), clusterId, meta.clusterId),
      )
    }
    if (options.has('ignore-formatted')) return false
    throw new ToolFailure(
      `${ToolPhrase.alreadyFormatted(directory)} Add --ignore-formatted to format only those that are not.`,
    )
  })
  if (unformatted.length === 0) context.print(ToolPhrase.allFormatted)
  for (const directory of unformatted) {
    const isMetadata = directory === directories[0]
    context.print(ToolPhrase.formatting(isMetadata ? 'metadata' : 'data', directory))
    disk.makeDirectory(directory)
    const own = isMetadata ? listed?.find(({ id }) => id === nodeId) : undefined
    const directoryId = own?.directoryId ?? randomUuid(world.random)
    const voters = options.has('standalone') ? [ownVoter(config, directoryId)] : named
    // Users and voters are written before meta.properties, which marks a directory as formatted.
    if (isMetadata && users.length > 0) {
      await writeFirstRecords(disk, directory, users, world.clock.now())
    }
    if (isMetadata && voters !== undefined) {
      await writeFirstVoters({ disk, clock: world.clock }, directory, new VoterSet(voters))
    }
    await writeMetaProperties(disk, directory, { clusterId, nodeId, directoryId })
  }
}

function looksForQuorum(config: BrokerConfig): boolean {
  if (config.get('controller.quorum.voters').length > 0) return false
  return config.get('controller.quorum.bootstrap.servers').length > 0
}

/**
 * Throws if the option names other voters than `controller.quorum.voters`. The voters in the
 * directory replace the configured ones, so each node could begin a cluster of its own
 * (KAFKA-19489).
 */
function requireSameVoters(config: BrokerConfig, option: string, ids: readonly number[]): void {
  const configured = config.get('controller.quorum.voters').map((text) => Number.parseInt(text, 10))
  if (configured.length === 0 || configured.sort().join() === [...ids].sort().join()) return
  throw new ToolFailure(
    `controller.quorum.voters names other controllers than --${option}. Remove the option, or use controller.quorum.bootstrap.servers instead.`,
  )
}

/** Parses `1@host:9093:MvDxzVmcRsaTz33bUuRU6A`. */
function controllerOf(text: string): Voter {
  const match = /^(\d+)@(?:\[(.+)\]|([^[\]:]+)):(\d{1,5}):([\w-]{22})$/.exec(text.trim())
  if (match === null)
    throw new UsageError(`--initial-controllers: "${text}" is not ID@HOST:PORT:DIRECTORY`)
  const [, id, address, name = '', port, directoryId = ''] = match
  const invalid = (part: string) =>
    new UsageError(`--initial-controllers: "${text}" has an invalid ${part}`)
  if (Number(id) >= 2 ** 31) throw invalid('node id')
  if (Number(port) > 65_535) throw invalid('port')
  // The id's last character has four spare bits, which must be zero. The metadata log drops them,
  // so the node would not find itself among the voters.
  if (Buffer.from(directoryId, 'base64url').toString('base64url') !== directoryId) {
    throw invalid('directory id; kafka-storage random-uuid prints a valid one')
  }
  const endpoint = { name: CONTROLLER_NAME, host: address ?? name, port: Number(port) }
  return { id: Number(id), directoryId, endpoint }
}

function ownVoter(config: BrokerConfig, directoryId: string): Voter {
  const listeners = listenersOf(config).filter(({ isController }) => isController)
  const { endpoint } = quorumPlace(config, listeners, directoryId, hostname())
  if (endpoint === undefined) {
    throw new ToolFailure(
      'This node is not a controller, so it cannot begin a cluster. Remove --standalone.',
    )
  }
  return { id: config.get('node.id'), directoryId, endpoint }
}

function info(options: ParsedOptions, context: ToolContext): void {
  const disk = new NodeDisk()
  const directories = directoriesOf(serverConfig(options.required('config'), context))
  const metas = directories.map((directory) => metaOf(disk, directory))
  context.print(
    ['Found log directories:', ...directories.map((path) => `  ${path}`), ''].join('\n'),
  )
  const found = metas.find((meta) => meta !== undefined)
  if (found !== undefined) {
    const { clusterId, directoryId, nodeId } = found
    const facts = `cluster.id=${clusterId}, directory.id=${directoryId}, node.id=${nodeId}, version=1`
    context.print(`Found metadata: {${facts}}\n`)
  }
  const missing = directories.filter((_, index) => metas[index] === undefined)
  if (missing.length === 0) return
  throw new ToolFailure(ToolPhrase.notFormatted(missing.join(', ')))
}

const MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512'] as const

/**
 * Parses `SCRAM-SHA-512=[name=U,password=P,iterations=8192,salt="…",saltedpassword="…"]`. Error
 * messages do not repeat the password.
 */
function credentialOf(text: string, { random }: Pick<ToolWorld, 'random'>): MetadataRecord {
  const match = /^\s*(SCRAM-SHA-256|SCRAM-SHA-512)\s*=\s*\[(.*)\]\s*$/.exec(text)
  const mechanism = MECHANISMS.find((each) => each === match?.[1])
  if (match === null || mechanism === undefined) {
    throw new UsageError('--add-scram must be like SCRAM-SHA-512=[name=U,password=P]')
  }
  const parts = new Map(
    (match[2] ?? '').split(',').map((part) => {
      const equals = part.indexOf('=')
      const value = part.slice(equals + 1).trim()
      return [part.slice(0, equals).trim(), value.replace(/^"(.*)"$/, '$1')]
    }),
  )
  const name = parts.get('name')
  const password = parts.get('password')
  const salted = parts.get('saltedpassword')
  if (name === undefined || name === '') throw new UsageError('--add-scram needs a name')
  if ((password === undefined) === (salted === undefined)) {
    throw new UsageError('--add-scram needs either a password or a saltedpassword')
  }
  const iterations = Number(parts.get('iterations') ?? MIN_ITERATIONS)
  if (!(iterations >= MIN_ITERATIONS && iterations <= MAX_ITERATIONS)) {
    throw new UsageError(
      `--add-scram: iterations must be between ${MIN_ITERATIONS} and ${MAX_ITERATIONS}`,
    )
  }
  const givenSalt = parts.get('salt')
  if (salted !== undefined && givenSalt === undefined) {
    throw new UsageError('--add-scram: a saltedpassword needs its salt')
  }
  const salt = givenSalt === undefined ? newSalt(random) : Buffer.from(givenSalt, 'base64')
  const key =
    salted === undefined
      ? saltedPassword(mechanism, password ?? '', salt, iterations)
      : Buffer.from(salted, 'base64')
  const credential = credentialFrom(mechanism, key, salt, iterations)
  return {
    type: 'UserScramCredentialRecord',
    name,
    mechanism: SCRAM_CODES[mechanism],
    ...credential,
  }
}
