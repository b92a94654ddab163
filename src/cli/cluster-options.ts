import { didYouMean } from '../base/nearest.ts'
import { CONTROLLER_PORT_DISTANCE } from '../config/cluster-nodes.ts'
import { serviceNames } from './options.ts'
import { readArguments } from './read-arguments.ts'
import { UsageError } from './usage-error.ts'

export interface ClusterOptions {
  readonly nodeCount: number
  readonly dataDir: string
  /** Node i listens on base port + i. 0 for any free ports. */
  readonly basePort: number
  readonly host: string
  /** Assigned to the nodes in turn; may be empty. */
  readonly racks: readonly string[]
  readonly memory: boolean
  /** Runs all nodes in one process instead of one process each. */
  readonly inProcess: boolean
  readonly set: readonly string[]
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
const MAX_NODES = 99
const LAST_BASE_PORT = 65_535 - CONTROLLER_PORT_DISTANCE - MAX_NODES

/** Parses `ottla cluster [OPTIONS]`, `ottla cluster status` and `ottla cluster ACTION NODE`. */
export function parseCluster(argv: readonly string[]): ClusterCommand {
  const { values, positionals } = read(argv)
  const dataDir = values['data-dir'] ?? DEFAULT_DIRECTORY
  const [word, node, ...rest] = positionals
  const { output = 'table' } = values
  if (word === 'status' && node === undefined) {
    if (output === 'table' || output === 'json') return { name: 'cluster status', dataDir, output }
    throw new UsageError(`--output must be table or json, not "${output}"`)
  }
  if (values.output !== undefined) throw new UsageError('--output is for ottla cluster status')
  if (word === undefined) return { name: 'cluster', options: optionsOf(values, dataDir) }
  const action = CLUSTER_ACTIONS.find((each) => each === word)
  if (action === undefined) {
    const known = ['status', 'info', ...CLUSTER_ACTIONS]
    const hint = didYouMean(word, known, '; see ottla cluster --help')
    throw new UsageError(`unknown command "cluster ${word}"${hint}`)
  }
  if (node === undefined || !/^\d{1,9}$/.test(node) || rest.length > 0) {
    throw new UsageError(`expected ottla cluster ${action} NODE; see ottla cluster --help`)
  }
  return { name: 'cluster action', action, nodeId: Number(node), dataDir }
}

function optionsOf(values: ReturnType<typeof read>['values'], dataDir: string): ClusterOptions {
  return {
    dataDir,
    nodeCount: numberOf('nodes', values.nodes ?? '3', 1, MAX_NODES),
    basePort: numberOf('base-port', values['base-port'] ?? '9092', 0, LAST_BASE_PORT),
    host: values.host ?? '127.0.0.1',
    racks: (values.rack ?? '').split(',').filter((rack) => rack !== ''),
    memory: values.memory ?? false,
    inProcess: values['in-process'] ?? false,
    set: values.set ?? [],
    services: serviceNames(values.with ?? []),
  }
}

function read(argv: readonly string[]) {
  return readArguments('ottla cluster', {
    args: [...argv],
    allowPositionals: true,
    options: {
      nodes: { type: 'string', short: 'n' },
      'data-dir': { type: 'string' },
      'base-port': { type: 'string' },
      host: { type: 'string' },
      rack: { type: 'string' },
      memory: { type: 'boolean' },
      'in-process': { type: 'boolean' },
      output: { type: 'string', short: 'o' },
      set: { type: 'string', multiple: true },
      with: { type: 'string', multiple: true },
    },
  })
}

function numberOf(name: string, text: string, least: number, most: number): number {
  const number = Number(text)
  if (/^\d+$/.test(text) && number >= least && number <= most) return number
  throw new UsageError(`--${name} must be a number between ${least} and ${most}, not "${text}"`)
}
