import { didYouMean } from '../base/nearest.ts'
import { CONTROLLER_PORT_DISTANCE } from '../config/cluster-nodes.ts'
import { verbsInTable } from './command-table.ts'
import {
  composeOption,
  MAX_NODES,
  refuseBesideCompose,
  serveOptions,
  serviceNames,
} from './options.ts'
import { type OptionTable, type ParsedOptions, parseOptions } from './parse-options.ts'
import { UsageError } from './usage-error.ts'

export interface ClusterOptions {
  readonly nodeCount: number
  /** The Compose files that define the nodes, in place of their number, ports and racks. */
  readonly composeFiles: readonly string[]
  readonly dataDir: string
  /** Node i listens on base port + i. 0 for any free ports. */
  readonly basePort: number
  readonly host: string
  /** The racks, which are assigned to the nodes in turn. The list may be empty. */
  readonly racks: readonly string[]
  readonly memory: boolean
  /** Runs all nodes in one process instead of one process each. */
  readonly inProcess: boolean
  readonly set: readonly string[]
  readonly initFile?: string | undefined
  /** The names after --with, not yet checked. */
  readonly services: readonly string[]
}

export const CLUSTER_ACTIONS = ['kill', 'pause', 'resume', 'restart', 'isolate', 'heal'] as const
export type ClusterAction = (typeof CLUSTER_ACTIONS)[number]

export type ClusterCommand =
  | { readonly name: 'cluster'; readonly options: ClusterOptions }
  | { readonly name: 'cluster status'; readonly dataDir: string; readonly output: 'table' | 'json' }
  | {
      readonly name: 'cluster action'
      readonly action: ClusterAction
      readonly nodeId: number
      readonly dataDir: string
    }

const DEFAULT_DIRECTORY = './cluster-data'
const DEFAULT_HOST = '127.0.0.1'
const DEFAULT_BASE_PORT = 9092
const DEFAULT_NODES = 3
const LAST_BASE_PORT = 65_535 - CONTROLLER_PORT_DISTANCE - MAX_NODES

export const clusterOptions = {
  nodes: { short: 'n', argument: 'N', doc: `number of nodes (default: ${DEFAULT_NODES})` },
  compose: composeOption,
  'base-port': {
    argument: 'PORT',
    doc: `node i listens on PORT + i, and its controller ${CONTROLLER_PORT_DISTANCE} above; 0 for free ports (default: ${DEFAULT_BASE_PORT})`,
  },
  host: { argument: 'HOST', doc: `address to listen on (default: ${DEFAULT_HOST})` },
  'data-dir': {
    argument: 'DIR',
    doc: `directory with a subdirectory for each node (default: ${DEFAULT_DIRECTORY})`,
  },
  memory: {
    doc: 'keep all data in memory; a node loses it when it restarts. If most nodes were down at once, restart all of them',
  },
  'in-process': {
    doc: 'run all nodes in one process: needs less memory, but nodes cannot be paused, and a crash ends all of them',
  },
  rack: { argument: 'A,B,C', doc: 'racks, assigned to the nodes in turn' },
  set: { argument: 'KEY=VALUE', doc: 'set any broker key on all nodes; repeatable' },
  with: serveOptions.with,
  dev: serveOptions.dev,
  init: serveOptions.init,
  rehearse: serveOptions.rehearse,
  output: { short: 'o', argument: 'FORMAT', doc: 'with status: table or json (default: table)' },
} as const satisfies OptionTable

/** Parses `ottla cluster [OPTIONS]`, `ottla cluster status` and `ottla cluster ACTION NODE`. */
export function parseCluster(args: readonly string[]): ClusterCommand {
  const parsed = parseOptions(clusterOptions, args, { command: 'ottla cluster' })
  const dataDir = parsed.one('data-dir') ?? DEFAULT_DIRECTORY
  const [word, node, ...rest] = parsed.words
  if (word === 'status' && node === undefined) {
    const output = parsed.choice('output', ['table', 'json']) ?? 'table'
    return { name: 'cluster status', dataDir, output }
  }
  if (parsed.has('output')) throw new UsageError('--output is for ottla cluster status')
  if (word === undefined) return { name: 'cluster', options: optionsOf(parsed, dataDir) }
  const action = CLUSTER_ACTIONS.find((each) => each === word)
  if (action === undefined) {
    const known = ['status', ...verbsInTable('cluster'), ...CLUSTER_ACTIONS]
    const hint = didYouMean(word, known, '; see ottla cluster --help')
    throw new UsageError(`unknown command "cluster ${word}"${hint}`)
  }
  if (node === undefined || !/^\d{1,9}$/.test(node) || rest.length > 0) {
    throw new UsageError(`expected ottla cluster ${action} NODE; see ottla cluster --help`)
  }
  return { name: 'cluster action', action, nodeId: Number(node), dataDir }
}

function optionsOf(parsed: ParsedOptions, dataDir: string): ClusterOptions {
  refuseBesideCompose(parsed, ['nodes', 'base-port', 'host', 'rack'])
  return {
    dataDir,
    composeFiles: parsed.all('compose'),
    nodeCount: parsed.numberBetween('nodes', 1, MAX_NODES) ?? DEFAULT_NODES,
    basePort: parsed.numberBetween('base-port', 0, LAST_BASE_PORT) ?? DEFAULT_BASE_PORT,
    host: parsed.one('host') ?? DEFAULT_HOST,
    racks: (parsed.one('rack') ?? '').split(',').filter((rack) => rack !== ''),
    memory: parsed.has('memory'),
    inProcess: parsed.has('in-process'),
    set: [
      ...(parsed.has('dev') ? ['ottla.dev=true'] : []),
      ...parsed.all('set'),
      ...(parsed.has('rehearse') ? ['ottla.rehearsal=true'] : []),
    ],
    initFile: parsed.one('init'),
    services: serviceNames(parsed.all('with')),
  }
}
