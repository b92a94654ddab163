import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { BrokerProcess } from '../servers/broker-process.ts'
import { propertiesText } from '../servers/kafka-process.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { testSettings } from '../servers/server.ts'
import { failOver, type Trouble } from './failover.ts'

// Tests a cluster of three nodes in separate network namespaces. Packets between nodes are dropped,
// in one direction or both, while clients can reach all of them. Needs root.

const BRIDGE = `ottla${process.pid}`
const NETWORK = `10.${64 + (process.pid % 64)}.${(process.pid >> 6) % 256}`
const PORT = 9092
const CONTROLLER_PORT = 9093

const ip = (...parameters: string[]) => execFileSync('ip', parameters, { stdio: 'pipe' })

class Node {
  readonly id: number
  readonly address: string
  readonly process: BrokerProcess
  readonly #space: string

  constructor(id: number, folder: string) {
    this.id = id
    this.address = addressOf(id)
    this.#space = `${BRIDGE}-${id}`
    this.#connect()
    const home = join(folder, `node-${id}`)
    mkdirSync(home)
    const file = join(home, 'server.properties')
    writeFileSync(file, propertiesText(settingsOf(id, join(home, 'data'))))
    this.process = new BrokerProcess({
      kind: 'ottla',
      command: 'ip',
      arguments: ['netns', 'exec', this.#space, process.execPath, ottlaMain, 'serve', '-c', file],
      host: this.address,
      port: PORT,
      folder: home,
      dataDirectory: join(home, 'data'),
    })
  }

  #connect(): void {
    const outside = `${BRIDGE}v${this.id}`
    ip('netns', 'add', this.#space)
    ip('link', 'add', outside, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', this.#space)
    ip('link', 'set', outside, 'master', BRIDGE, 'up')
    ip('-n', this.#space, 'address', 'add', `${this.address}/24`, 'dev', 'eth0')
    ip('-n', this.#space, 'link', 'set', 'eth0', 'up')
    ip('-n', this.#space, 'link', 'set', 'lo', 'up')
  }

  /** Silently drops all packets from the other node. */
  ignore(other: Node): void {
    this.#filter('-A', 'INPUT', '-s', other.address, '-j', 'DROP')
  }

  heal(): void {
    this.#filter('-F')
  }

  #filter(...rule: string[]): void {
    const command = ['netns', 'exec', this.#space, 'iptables', ...rule]
    execFileSync('ip', command, { stdio: 'pipe' })
  }

  async remove(): Promise<void> {
    await this.process.dispose()
    ip('netns', 'delete', this.#space)
  }
}

const addressOf = (id: number) => `${NETWORK}.${10 + id}`

function settingsOf(id: number, dataDirectory: string): Record<string, string> {
  const here = addressOf(id)
  return {
    ...testSettings,
    'node.id': String(id),
    'process.roles': 'broker,controller',
    'controller.quorum.voters': [1, 2, 3]
      .map((voter) => `${voter}@${addressOf(voter)}:${CONTROLLER_PORT}`)
      .join(','),
    'controller.listener.names': 'CONTROLLER',
    listeners: `PLAINTEXT://${here}:${PORT},CONTROLLER://${here}:${CONTROLLER_PORT}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'log.dirs': dataDirectory,
    'default.replication.factor': '3',
    'min.insync.replicas': '2',
    'offsets.topic.replication.factor': '3',
    'broker.session.timeout.ms': '3000',
    'broker.heartbeat.interval.ms': '500',
    'ottla.cluster.id': 'T3R0bGFTZXBhcmF0aW9uAA',
  }
}

function troublesOf(victim: Node): Trouble[] {
  const others = nodes.filter((node) => node !== victim)
  const deaf = () => {
    for (const other of others) victim.ignore(other)
  }
  const mute = () => {
    for (const other of others) other.ignore(victim)
  }
  const trouble = (what: string, ...cuts: (() => void)[]): Trouble => ({
    what: `node ${victim.id} ${what}`,
    begin: async () => {
      for (const cut of cuts) cut()
    },
    end: async () => {
      for (const node of nodes) node.heal()
    },
  })
  return [
    trouble('hears nobody', deaf),
    trouble('is heard by nobody', mute),
    trouble('is cut off', deaf, mute),
  ]
}

print({ client: 'cut networks: kafkajs, Java client', version: kafkaVersion })
const folder = mkdtempSync(join(tmpdir(), 'separation-'))
ip('link', 'add', BRIDGE, 'type', 'bridge')
const nodes: Node[] = []
try {
  ip('address', 'add', `${NETWORK}.1/24`, 'dev', BRIDGE)
  ip('link', 'set', BRIDGE, 'up')
  for (const id of [1, 2, 3]) nodes.push(new Node(id, folder))
  await Promise.all(nodes.map((node) => node.process.start()))
  const address = nodes.map(({ process }) => process.address).join(',')
  const topics = ['of-kafkajs', 'of-java'] as const
  const create = [ottlaMain, 'topic', 'create', ...topics, '-p', '3', '-b', address]
  execFileSync(process.execPath, create, { stdio: 'pipe' })
  await check('network', 'no record is lost or duplicated while nodes are separated', async () => {
    await failOver(address, topics, nodes.flatMap(troublesOf))
  })
} finally {
  for (const { process: broker } of nodes) process.stderr.write(`${broker.log()}\n`)
  await Promise.all(nodes.map((node) => node.remove()))
  ip('link', 'delete', BRIDGE)
  rmSync(folder, { recursive: true, force: true })
}
process.exit()
