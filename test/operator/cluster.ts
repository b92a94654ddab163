import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { propertiesText } from '../../compat-tests/servers/kafka-process.ts'
import { freePort } from '../../compat-tests/servers/readiness.ts'
import { CONTROLLER_PORT_DISTANCE } from '../../src/config/cluster-nodes.ts'
import { advanceClock } from './clock.ts'
import { commandOf } from './guides.ts'
import { Node, PASSWORD } from './node.ts'

const FIRST_EPHEMERAL_PORT = 32_768
const LIMIT_MS = 120_000
export const OF_THREE = { 'default.replication.factor': '3', 'min.insync.replicas': '2' }
const OF_FIRST_NODES = {
  'super.users': 'User:admin',
  'offsets.topic.num.partitions': '3',
  'group.initial.rebalance.delay.ms': '0',
}

/** Repeats a check until it passes. After the limit, rejects with its last error. */
export async function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  const endMs = performance.now() + LIMIT_MS
  for (let delayMs = 50; ; delayMs = Math.min(1.5 * delayMs, 2_000)) {
    try {
      return await check()
    } catch (error) {
      if (performance.now() > endMs) throw error
    }
    await pause(delayMs)
  }
}

/** The nodes, and the operator's terminal. */
export class Cluster {
  /** The installed program. */
  main: string
  nodes: Node[] = []
  /** What every node must go by. Only the first nodes get this in their files. */
  readonly settings: Record<string, string> = {
    'log.retention.ms': '-1',
    'auto.create.topics.enable': 'false',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  }
  readonly #folder = mkdtempSync(join(tmpdir(), 'ottla-operator-'))
  readonly #everyNode: Node[] = []
  readonly #typed: string[] = []

  constructor(main: string) {
    this.main = main
    process.prependListener('exit', this.#removeFiles)
  }

  async startOne(): Promise<void> {
    const node = await this.newNode()
    this.nodes = [node]
    node.command = `ottla serve ${node.options}`
    Object.assign(node.properties, this.settings, OF_FIRST_NODES)
    await node.start(this.main)
  }

  async startThree(): Promise<void> {
    Object.assign(this.settings, OF_THREE)
    this.nodes = [await this.newNode(), await this.newNode(), await this.newNode()]
    const controllerOf = ({ port }: Node) => `127.0.0.1:${port + CONTROLLER_PORT_DISTANCE}`
    const voters = this.nodes.map((node, at) => `${at + 1}@${controllerOf(node)}`)
    for (const [at, node] of this.nodes.entries()) {
      node.command = commandOf('cluster', 'ottla serve -c')
      Object.assign(node.properties, this.settings, OF_FIRST_NODES, {
        'node.id': String(at + 1),
        'process.roles': 'broker,controller',
        listeners: `PLAINTEXT://${node.address},CONTROLLER://${controllerOf(node)}`,
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': voters.join(),
      })
    }
    await Promise.all(this.nodes.map((node) => node.start(this.main)))
  }

  async newNode(): Promise<Node> {
    const port = await freePort()
    // A connection could take an ephemeral port while its controller is down.
    if (port + CONTROLLER_PORT_DISTANCE >= FIRST_EPHEMERAL_PORT) return this.newNode()
    const node = new Node(this.#folder, port)
    this.#everyNode.push(node)
    return node
  }

  /** Lets an hour pass on each node's clock, so that retention and expiry run. */
  async waitAnHour(): Promise<void> {
    const login = `admin:${PASSWORD}`
    await Promise.all(this.nodes.map((node) => advanceClock(node.log(), 3_600_000, login)))
  }

  get addresses(): string[] {
    return this.nodes.map(({ address }) => address)
  }

  /** Runs a command as `admin`, and resolves to its output. Rejects unless it exits with 0. */
  async type(command: string, input = ''): Promise<string> {
    const login = {
      'bootstrap.servers': this.addresses.join(),
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.username': 'admin',
      'sasl.password': PASSWORD,
      'default.api.timeout.ms': '60000',
    }
    writeFileSync(join(this.#folder, 'admin.properties'), propertiesText(login))
    const words = command.split(' ').slice(1)
    if (!words.includes('--command-config')) words.push('--command-config', 'admin.properties')
    this.#typed.push(`${new Date().toISOString()} ${command}\n`)
    const running = promisify(execFile)(process.execPath, [this.main, ...words], {
      cwd: this.#folder,
      env: { ...process.env, OTTLA_BROKERS: this.addresses.join() },
      timeout: LIMIT_MS,
      // The records that a check reads grow with the length of the run.
      maxBuffer: Number.POSITIVE_INFINITY,
    })
    // The exit code tells of a command that ends without reading.
    running.child.stdin?.on('error', () => undefined).end(input)
    return (await running).stdout
  }

  /** Saves the commands and the logs of the nodes, and returns their folder. */
  saveLogs(): string {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-operator-logs-'))
    writeFileSync(join(folder, 'commands.txt'), this.#typed.join(''))
    for (const node of this.#everyNode) {
      writeFileSync(join(folder, `node-${node.id}-${node.port}.log`), node.log())
    }
    return folder
  }

  async dispose(): Promise<void> {
    await Promise.all(this.#everyNode.map((node) => node.process?.kill()))
    process.off('exit', this.#removeFiles)
    this.#removeFiles()
  }

  readonly #removeFiles = () => {
    for (const node of this.#everyNode) node.removeDisk()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
