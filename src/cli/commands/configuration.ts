import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { errorText } from '../../base/error-text.ts'
import { readMetaProperties } from '../../broker/log/directories/meta-properties.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Setting } from '../../config/config-error.ts'
import type { Variables } from '../../config/environment.ts'
import { fileText } from '../../config/file-text.ts'
import { listenersOf } from '../../config/listeners.ts'
import { isAlone } from '../../config/node-roles.ts'
import {
  applyingSettings,
  JOINED_SETTINGS,
  RESTORED_SETTINGS,
} from '../../config/stored-settings.ts'
import { NodeDisk } from '../../env/node/disk.ts'
import type { EarlyPorts } from '../../env/node/early-ports.ts'
import {
  type LoadedConfig,
  loadConfig,
  type OwnCertificate,
  readConfigFile,
} from '../load-config.ts'
import { type NodePlan, PLAN_VARIABLE } from '../local-cluster/composed.ts'
import type { ServeOptions } from '../options.ts'
import { UsageError } from '../usage-error.ts'
import { earlyPorts } from './first-port.ts'

/** What the command line, the environment and the files say. */
export interface Configuration extends LoadedConfig {
  readonly options: ServeOptions
  /** Loads the configuration again, with the settings of a cluster and the options of its node. */
  readonly withMembership: (membership: readonly Setting[], ofNode?: ServeOptions) => BrokerConfig
  /** Loads the configuration again, with values that take precedence over all others. */
  readonly withValues: (values: Readonly<Record<string, string>>) => BrokerConfig
  /** The environment variables, if this node runs in the container image and has no quorum. */
  readonly ofImage: Variables | undefined
  /** The settings in force that an earlier start has taken over from the cluster, if one has. */
  readonly joined?: readonly Setting[] | undefined
  /** The number of brokers that start together, if a Compose file says so. */
  readonly brokerCount?: number | undefined
}

/** Loads the configuration of a node. Throws errors with one-line messages. */
export async function configure(
  options: ServeOptions,
  variables: Variables,
  settingVariables: Variables = variables,
  plan: NodePlan | undefined = planIn(variables),
): Promise<Configuration> {
  const certificate = options.tls ? await certificateFor(options) : undefined
  const load = (lowest: readonly Setting[] = [], ofNode = options) => {
    const membership = [...lowest, ...(plan?.settings ?? [])]
    return loadConfig(ofNode, variables, readText, certificate, membership, settingVariables)
  }
  const given = load()
  const joined = joinedSettings(given.config)
  const stored = [...restoredSettings(given.config), ...(joined ?? [])]
  return {
    ...(stored.length === 0 ? given : load(stored)),
    ...(plan && { topics: plan.topics, brokerCount: plan.brokerCount }),
    options,
    joined,
    withMembership: (membership, ofNode) => load([...stored, ...membership], ofNode).config,
    withValues: (values) => {
      const set = [...options.set, ...Object.entries(values).map((pair) => pair.join('='))]
      return load(stored, { ...options, set }).config
    },
    ofImage: variables['OTTLA_IN_IMAGE'] && isAlone(given.config) ? variables : undefined,
  }
}

/** Returns the plan that `ottla cluster --compose` has given this node, if it has. */
function planIn(variables: Variables): NodePlan | undefined {
  const text = variables['OTTLA_SUPERVISED'] && variables[PLAN_VARIABLE]
  return text ? JSON.parse(text) : undefined
}

/** Reports whether the node has Redpanda's seeds or RPC addresses, which give it a quorum. */
export function hasSeeds({ ofImage }: Pick<Configuration, 'ofImage'>): boolean {
  const names = ['SEEDS', 'RPC_ADDRESS', 'ADVERTISE_RPC_ADDRESS']
  return names.some((name) => ofImage?.[`REDPANDA_${name}`])
}

/** Returns the settings that `ottla restore` has left in the data directory. */
function restoredSettings(given: BrokerConfig): readonly Setting[] {
  const [directory] = directoriesWith(given, RESTORED_SETTINGS)
  if (directory === undefined) return []
  return applyingSettings(readConfigFile(`${directory}/${RESTORED_SETTINGS}`, readText), given)
}

/** Returns the settings that a join has stored, unless that join has failed. */
function joinedSettings(given: BrokerConfig): readonly Setting[] | undefined {
  for (const directory of directoriesWith(given, JOINED_SETTINGS)) {
    const all = readConfigFile(`${directory}/${JOINED_SETTINGS}`, readText)
    const id = all.find(({ key }) => key === 'ottla.cluster.id')
    const clusterId = readMetaProperties(new NodeDisk(), directory)?.clusterId
    if (id === undefined || id.value !== clusterId) continue
    const others = all.filter((each) => each !== id)
    return applyingSettings(others, given)
  }
  return undefined
}

function directoriesWith(config: BrokerConfig, file: string): readonly string[] {
  if (config.get('ottla.storage') === 'memory') return []
  return config.get('log.dirs').filter((directory) => existsSync(`${directory}/${file}`))
}

/**
 * Opens the ports of a single-node cluster. In a larger one, clients are refused so that they try
 * another node.
 */
export async function openEarly({
  options,
  config,
  ofImage,
}: Configuration): Promise<EarlyPorts | undefined> {
  if (options.join.length > 0 || !isAlone(config) || hasSeeds({ ofImage })) return undefined
  const configured = listenersOf(config).filter(({ lender }) => lender === undefined)
  await Promise.all(configured.map(({ host, port }) => earlyPorts.open(host, port)))
  return earlyPorts
}

async function certificateFor(options: ServeOptions): Promise<OwnCertificate> {
  const { isOfSelfSigned, selfSigned } = await import('../../security/self-signed.ts')
  const reachable = options.host === undefined || /^(0\.0\.0\.0|::)?$/.test(options.host)
  const own = reachable ? [] : [options.host]
  const names = new Set(['localhost', hostname(), '127.0.0.1', '::1', ...own])
  const made = selfSigned([...names], Date.now())
  const { tlsCertificateFile } = options
  if (tlsCertificateFile === undefined) return made
  try {
    const stats = statSync(tlsCertificateFile, { throwIfNoEntry: false })
    if (stats?.isFile() && stats.size > 0 && !isOfSelfSigned(readText(tlsCertificateFile))) {
      throw new Error('it has other content; choose another --tls-certificate')
    }
    writeFileSync(tlsCertificateFile, made.certificate)
  } catch (error) {
    throw new UsageError(`cannot write ${tlsCertificateFile}: ${errorText(error)}`)
  }
  return made
}

function readText(path: string): string {
  return fileText(readFileSync(path))
}
