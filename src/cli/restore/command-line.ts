/** Turns the options of `ottla restore` into settings, and into commands that start the nodes. */

import { resolve } from 'node:path'
import { withoutPasswords } from '../../base/secrets.ts'
import { shellWord } from '../../base/shell-word.ts'
import { parseStoreUrl, STORE_URL_FORMS } from '../../base/store-url.ts'
import type { Pairs } from '../../broker/backup/format.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { textReader } from '../../config/file-text.ts'
import { brokerKeyRows } from '../../config/keys.ts'
import { splitList } from '../../config/value.ts'
import type { Terminal } from '../../env/terminal.ts'
import { MAX_NODES, OPTIONS } from '../../launch/options.ts'
import { loadConfig } from '../load-config.ts'
import type { OptionTable, ParsedOptions } from '../parse-options.ts'
import { parseServe } from '../parse-serve.ts'
import { TIME_FORMS, timeOf } from '../tools/moments.ts'
import { UsageError } from '../usage-error.ts'
import type { Layout } from './restore-options.ts'
import { directoryOf } from './write-nodes.ts'

export const restoreOptions = {
  'data-dir': { argument: 'DIR', doc: 'the new directory, missing or empty (default: ./data)' },
  'dry-run': { doc: 'only say what would be restored; changes and fences nothing' },
  rehearse: {
    doc: 'make a directory to try out: neither this command nor its nodes change the bucket, and nothing is fenced',
  },
  'as-of': {
    argument: 'TIME',
    doc: `like --rehearse, with a versioned bucket as it was then: ${TIME_FORMS}`,
  },
  'cluster-id': { argument: 'ID', doc: 'which cluster, if URL has several' },
  'skip-damaged': { doc: 'restore the rest if objects are damaged or missing' },
  nodes: { short: 'n', argument: 'N', doc: 'make N nodes, for ottla cluster --data-dir DIR' },
  'node-ids': { argument: 'ID,…', doc: 'make a directory for each of these brokers, for machines' },
  'controller-ids': {
    argument: 'ID,…',
    doc: 'with --node-ids: also for these nodes, which are only controllers',
  },
  endpoint: { argument: 'URL', doc: "address of a store other than Amazon's" },
  region: { argument: 'NAME', doc: 'region of the bucket' },
  'path-style': {
    argument: 'true|false',
    isOptional: true,
    doc: 'name the bucket in the path of requests (default: true with an endpoint)',
  },
  config: OPTIONS.config,
  set: OPTIONS.set,
} as const satisfies OptionTable

/** The node.id of `ottla serve`, unless it is set. */
const SERVED_NODE_ID = 1
/** Gives the operator a day to save the records and group offsets of an old backup. */
const DELAYED_RETENTION = '--set log.initial.task.delay.ms=86400000'
const STORE = 'ottla.remote.storage.'

/** Reads files, variables and --set as `ottla serve` does. Throws `UsageError` or `ConfigError`. */
export function configOf(options: ParsedOptions, terminal: Terminal, nowMs: number): BrokerConfig {
  const [url = ''] = options.words
  const location = parseStoreUrl(url)
  // The error does not repeat the URL, which may have credentials, as in s3://KEY:SECRET@BUCKET.
  if (location === undefined) throw new UsageError(`the URL must be ${STORE_URL_FORMS}`)
  const dataDir = options.one('data-dir')
  if (dataDir === '') throw new UsageError('--data-dir needs a value')
  const own = {
    // The path is made absolute, since the broker may be started in another folder.
    url: 'folder' in location ? `file:${resolve(location.folder)}` : url,
    endpoint: options.one('endpoint'),
    region: options.one('region'),
    'path.style': options.has('path-style')
      ? (options.choice('path-style', ['true', 'false']) ?? 'true')
      : undefined,
  }
  const asOf = options.one('as-of')
  const set = [
    ...options.all('set'),
    ...(options.has('rehearse') || asOf !== undefined ? ['ottla.rehearsal=true'] : []),
    ...(asOf === undefined ? [] : [`ottla.rehearsal.as.of.ms=${pastSecondOf(asOf, nowMs)}`]),
    ...Object.entries(own).flatMap(([key, value]) =>
      value === undefined ? [] : `${STORE}${key}=${value}`,
    ),
  ]
  const served = { ...parseServe([]), dataDir, configFiles: options.all('config'), set }
  return loadConfig(
    served,
    terminal.variables,
    textReader((path) => terminal.readFile(path)),
  ).config
}

/** Rounds down to a second, as S3 does with its times, so that nothing later is read. */
function pastSecondOf(word: string, nowMs: number): number {
  const ms = timeOf(word, nowMs)
  if (ms === undefined) throw new UsageError(`--as-of must be ${TIME_FORMS}, not "${word}"`)
  if (ms > nowMs) throw new UsageError(`--as-of ${word} is in the future. The default zone is UTC`)
  return ms - (ms % 1_000)
}

/** Returns the settings that say where the bucket is, without the credentials. */
export function rememberedOf(config: BrokerConfig, { variables }: Terminal): Pairs {
  const isS3 = /^s3:/i.test(config.get('ottla.remote.storage.url') ?? '')
  // The endpoint of the environment is stored, or a later start without it would ask Amazon.
  const endpoint = variables['AWS_ENDPOINT_URL_S3'] || variables['AWS_ENDPOINT_URL'] || null
  const isPlain = isS3 && endpoint !== null && !/[@?#]/.test(endpoint)
  const values = {
    url: config.get('ottla.remote.storage.url'),
    endpoint: config.get('ottla.remote.storage.endpoint') ?? (isPlain ? endpoint : null),
    region: config.get('ottla.remote.storage.region'),
    'path.style': config.get('ottla.remote.storage.path.style'),
  }
  return Object.entries(values).flatMap(([key, value]) =>
    value === null ? [] : [[`${STORE}${key}`, String(value)] as const],
  )
}

/** Returns the nodes that the options ask for. Throws `UsageError`. */
export function layoutOf(options: ParsedOptions, config: BrokerConfig): Layout {
  const count = options.numberBetween('nodes', 1, MAX_NODES)
  const [brokerIds, controllerIds] = [idsOf(options, 'node-ids'), idsOf(options, 'controller-ids')]
  if (brokerIds.length === 0 && controllerIds.length > 0) {
    throw new UsageError('--controller-ids needs --node-ids')
  }
  if (count !== undefined && brokerIds.length > 0) {
    throw new UsageError('--nodes and --node-ids cannot be combined')
  }
  const all = [...brokerIds, ...controllerIds]
  const twice = all.find((id, index) => all.indexOf(id) < index)
  if (twice !== undefined) throw new UsageError(`the node ${twice} is named twice`)
  if (all.length > 0) return { brokerIds, controllerIds, isCluster: true }
  if (count === undefined)
    return { brokerIds: [config.get('node.id')], controllerIds, isCluster: false }
  return { brokerIds: Array.from({ length: count }, (_, id) => id), controllerIds, isCluster: true }
}

function idsOf(options: ParsedOptions, name: string): number[] {
  return options.all(name).flatMap((text) => {
    const words = splitList(text)
    if (words.length > 0 && words.every((word) => /^\d{1,9}$/.test(word))) return words.map(Number)
    throw new UsageError(`--${name} must be like 1,2,3, not "${text}"`)
  })
}

/** Returns the commands that start what was restored. Secrets are left out. */
export function startCommands(options: ParsedOptions, to: string, layout: Layout): string[] {
  const given = options.all('set').flatMap((text) => {
    const key = text.slice(0, text.indexOf('=')).trim()
    const isSecret = (brokerKeyRows.get(key)?.type ?? 'password') === 'password'
    if (key === 'node.id' || (key.startsWith(STORE) && !isSecret)) return []
    if (!isSecret && withoutPasswords(text) === text) return `--set ${shellWord(text)}`
    // The shell refuses the command until the variable is set. A placeholder would become the secret.
    return `--set ${shellWord(key)}="\${${key.toUpperCase().replace(/\W/g, '_')}:?}"`
  })
  const files = options.all('config').flatMap((path) => ['--config', path])
  const command = (...words: string[]) =>
    ['ottla', ...words.map(shellWord), DELAYED_RETENTION, ...given].join(' ')
  const { brokerIds, controllerIds, isCluster } = layout
  if (options.has('nodes')) {
    return [command('cluster', '--data-dir', to, '--nodes', String(brokerIds.length), ...files)]
  }
  const own = isCluster && files.length === 0 ? ['--config', 'server.properties'] : files
  return [...brokerIds, ...controllerIds].map((id) => {
    const node = id === SERVED_NODE_ID && !isCluster ? [] : ['--set', `node.id=${id}`]
    return command('serve', '--data-dir', directoryOf(to, layout, id), ...own, ...node)
  })
}
