import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { errorText } from '../../base/error-text.ts'
import type { Variables } from '../../config/environment.ts'
import { textReader } from '../../config/file-text.ts'
import { listenersOf } from '../../config/listeners.ts'
import { isAlone } from '../../config/node-roles.ts'
import type { EarlyPorts } from '../../env/node/net/early-ports.ts'
import type { Certificate } from '../../launch/cluster-spec.ts'
import { singleConfig } from '../../launch/node-settings.ts'
import { type Described, describeCluster } from '../load-config.ts'
import type { StartFlags } from '../options.ts'
import { UsageError } from '../usage-error.ts'
import { earlyPorts } from './first-port.ts'

/** What the command line, the environment and the files say. */
export interface Configuration extends Described {
  readonly flags: StartFlags
  /** The environment variables, if this process runs in the container image. */
  readonly ofImage: Variables | undefined
}

/** Reads the files that the flags name. Throws errors with one-line messages. */
export async function configure(
  flags: StartFlags,
  variables: Variables,
  settingVariables: Variables = variables,
): Promise<Configuration> {
  const certificate = flags.tls ? await certificateFor(flags) : undefined
  const described = describeCluster(flags, variables, readText, settingVariables)
  const ofImage = variables['OTTLA_IN_IMAGE'] ? variables : undefined
  return { ...described, spec: { ...described.spec, certificate }, flags, ofImage }
}

/** Reports whether the node has Redpanda's seeds or RPC addresses, which give it a quorum. */
export function hasSeeds({ ofImage }: Pick<Configuration, 'ofImage'>): boolean {
  const names = ['SEEDS', 'RPC_ADDRESS', 'ADVERTISE_RPC_ADDRESS']
  return names.some((name) => ofImage?.[`REDPANDA_${name}`])
}

/**
 * Opens the ports of a single-node cluster. In a larger one, clients are refused so that they try
 * another node.
 */
export async function openEarly(configuration: Configuration): Promise<EarlyPorts | undefined> {
  const config = singleConfig(configuration.spec)
  if (!isAlone(config) || config.get('ottla.joinable.enable') || hasSeeds(configuration))
    return undefined
  const configured = listenersOf(config).filter(({ lender }) => lender === undefined)
  await Promise.all(configured.map(({ host, port }) => earlyPorts.open(host, port)))
  return earlyPorts
}

async function certificateFor(flags: StartFlags): Promise<Certificate> {
  const { isOfSelfSigned, selfSigned } = await import('../../security/self-signed.ts')
  const reachable = flags.host === undefined || /^(0\.0\.0\.0|::)?$/.test(flags.host)
  const own = reachable ? [] : [flags.host]
  const names = new Set(['localhost', hostname(), '127.0.0.1', '::1', ...own])
  const made = selfSigned([...names], Date.now())
  const { tlsCertificateFile } = flags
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

const readText = textReader((path) => readFileSync(path))
