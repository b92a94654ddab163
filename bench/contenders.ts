import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { BrokerProcess } from '../compat-tests/servers/broker-process.ts'
import { kafkaProcess, propertiesText } from '../compat-tests/servers/kafka-process.ts'
import { ottlaMain } from '../compat-tests/servers/ottla.ts'
import { freePort } from '../compat-tests/servers/readiness.ts'
import type { Settings } from '../compat-tests/servers/server.ts'
import { temporaryFolder } from './measuring.ts'

const CLUSTER_ID = 'T3R0bGFCZW5jaG1hcmtzMA'
const HOST = '127.0.0.1'
/** That of Kafka's start script. */
const KAFKA_HEAP = '1G'
const OTTLA: Readonly<Record<string, Settings>> = {
  sync: { 'ottla.flush.policy': 'sync' },
  os: { 'ottla.flush.policy': 'os' },
  small: { 'ottla.flush.policy': 'sync', 'ottla.memory.bytes': `${256 * 2 ** 20}` },
}

// A compiler thread that ends would take its processor time out of `jitCompilerMs`.
process.env['JDK_JAVA_OPTIONS'] ??=
  `-XX:-UseDynamicNumberOfCompilerThreads -Djava.rmi.server.hostname=${HOST}`

/** A broker with its settings. */
export interface Contender {
  readonly name: string
  readonly settings: Settings
  readonly topicConfig: Settings
  /** Node, its flags and Ottla's program; undefined for Apache Kafka. */
  readonly command?: readonly [string, ...string[]]
}

/**
 * Parses `kafka`, `flushed`, `sync`, `os` or `small`, followed by any of `KEY=VALUE` for the broker,
 * `--FLAG` for Node, `node=PATH` for another Node, and `checkout=DIR` for another build.
 */
export function parseContender(text: string): Contender {
  const [kind = '', ...words] = text.trim().split(/\s+/)
  const flags = words.filter((word) => word.startsWith('--'))
  const pairs = words.filter((word) => !flags.includes(word)).map(keyAndValue)
  const { checkout, node, ...settings } = Object.fromEntries(pairs)
  const name = [kind, ...words].join(' ')
  if (kind === 'kafka' || kind === 'flushed') {
    if (checkout ?? node ?? flags[0]) throw new Error(`${kind} takes only settings`)
    return { name, settings, topicConfig: kind === 'flushed' ? { 'flush.messages': '1' } : {} }
  }
  if (!Object.hasOwn(OTTLA, kind)) {
    throw new Error(`a contender begins with kafka, flushed, sync, os or small, not with "${kind}"`)
  }
  const program = node ?? process.execPath
  const main = checkout === undefined ? ottlaMain : resolve(checkout, 'dist/main.js')
  if (!existsSync(main)) throw new Error(`${main} is missing: npm run build`)
  // The broker's own working directory is removed at the end. A later flag overrides this one.
  const profiles = flags.includes('--cpu-prof') ? [`--cpu-prof-dir=${process.cwd()}`] : []
  return {
    name,
    settings: { ...OTTLA[kind], ...settings },
    topicConfig: {},
    command: [program, ...profiles, ...flags, main],
  }
}

function keyAndValue(word: string): [string, string] {
  const at = word.indexOf('=')
  if (at < 1) throw new Error(`expected KEY=VALUE or --FLAG, not ${word}`)
  return [word.slice(0, at), word.slice(at + 1)]
}

/** The running nodes of a contender. */
export interface Cluster {
  readonly address: string
  readonly nodes: readonly BrokerProcess[]
  /** The listeners with TLS, and the file of their certificate. */
  readonly tls?: { readonly address: string; readonly certificate: string } | undefined
  /** Where the nodes of Ottla have their metrics, if these were asked for. */
  readonly metricsUrls: readonly string[]
  /** The time from the spawn of the nodes until all have answered. */
  readonly startMs: number
  stop(): Promise<void>
}

/** Writes a self-signed certificate, and returns the settings of a broker that uses it. */
function certify(certificate: string): Settings {
  const store = `${certificate}.store`
  const names = ['-subj', '/CN=bench', '-addext', `subjectAltName=IP:${HOST}`]
  const files = ['-nodes', '-keyout', store, '-out', certificate]
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', ...names, ...files], {
    stdio: 'pipe',
  })
  writeFileSync(store, readFileSync(certificate), { flag: 'a' })
  return {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': store,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL',
  }
}

/**
 * Starts combined nodes with the same `server.properties` for Kafka and Ottla. The clusters of
 * compat-tests do not serve here, because they have short timeouts and small heaps.
 */
export async function startContender(
  contender: Contender,
  count: number,
  { hasTls = false, hasMetrics = false } = {},
): Promise<Cluster> {
  const home = temporaryFolder('contender')
  const removeHome = () => rmSync(home, { recursive: true, force: true })
  process.once('exit', removeHome)
  const certificate = join(home, 'certificate.pem')
  const tlsSettings = hasTls ? certify(certificate) : {}
  const freeAddress = async () => `${HOST}:${await freePort()}`
  const places: {
    id: number
    port: number
    controller: string
    secure: string
    metrics: number
  }[] = []
  for (let id = 1; id <= count; id++) {
    places.push({
      id,
      port: await freePort(),
      controller: await freeAddress(),
      secure: await freeAddress(),
      metrics: await freePort(),
    })
  }
  const nodes = places.map(({ id, port, controller, secure, metrics }) => {
    const folder = join(home, `node-${id}`)
    mkdirSync(folder)
    const properties = {
      'process.roles': 'broker,controller',
      'node.id': `${id}`,
      'controller.quorum.voters': places.map((one) => `${one.id}@${one.controller}`).join(','),
      'controller.listener.names': 'CONTROLLER',
      listeners: `PLAINTEXT://${HOST}:${port},CONTROLLER://${controller}${hasTls ? `,SSL://${secure}` : ''}`,
      'log.dirs': join(folder, 'data'),
      'default.replication.factor': `${count}`,
      'offsets.topic.replication.factor': `${count}`,
      'transaction.state.log.replication.factor': `${count}`,
      'transaction.state.log.min.isr': `${Math.min(count, 2)}`,
      // Retention has to delete within a turn, and a topic has to be gone before the next turn.
      'log.initial.task.delay.ms': '0',
      'log.retention.check.interval.ms': '1000',
      'log.segment.delete.delay.ms': '100',
      ...tlsSettings,
      ...(hasMetrics ? { 'ottla.metrics.port': `${metrics}` } : {}),
      ...contender.settings,
    }
    if (contender.command === undefined) {
      return kafkaProcess({ properties, port, folder, clusterId: CLUSTER_ID, heap: KAFKA_HEAP })
    }
    const config = join(folder, 'server.properties')
    writeFileSync(config, propertiesText({ ...properties, 'ottla.cluster.id': CLUSTER_ID }))
    const [command, ...options] = contender.command
    return new BrokerProcess({
      ...{ kind: 'ottla', command, arguments: [...options, 'serve', '--config', config] },
      ...{ port, folder, dataDirectory: properties['log.dirs'] },
    })
  })
  const beganMs = performance.now()
  await Promise.all(nodes.map((node) => node.start()))
  const startMs = performance.now() - beganMs
  const stop = async () => {
    // Node writes a profile only if it is not killed.
    if (contender.command !== undefined) await Promise.all(nodes.map((node) => node.stop()))
    await Promise.all(nodes.map((node) => node.dispose()))
    process.off('exit', removeHome)
    removeHome()
  }
  const tls = hasTls
    ? { address: places.map(({ secure }) => secure).join(','), certificate }
    : undefined
  const metricsUrls = hasMetrics
    ? places.map(({ metrics }) => `http://${HOST}:${metrics}/metrics`)
    : []
  return {
    startMs,
    metricsUrls,
    nodes,
    address: nodes.map(({ address }) => address).join(','),
    tls,
    stop,
  }
}
