// The ways to start Ottla. Each takes an option's spelling, and returns what a user has afterwards.
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, inject } from 'vitest'
import { SERVICES } from '../../../src/launch/table.ts'
import { HOST } from '../../host.ts'
import { type Ended, OttlaProcess } from '../../unit/cli/process.ts'

type Texts = Record<string, string>

/** An option as the commands, the image and the library have it. The admin port has the library's. */
export interface Spelling {
  readonly flags?: string
  /** The variables that the commands get besides the flags. */
  readonly variables?: Texts
  readonly image?: Texts
  readonly library?: Record<string, unknown>
}

export interface Started {
  readonly brokers: string[]
  /** The certificate that the library has made. */
  readonly ca?: string
  /** The variables of the program of `ottla run`. */
  readonly env?: Texts
  /** Resolves to the URLs of each node's services, by their names. */
  services(): Promise<Texts[]>
  stop(): Promise<Ended>
}

export interface Entry {
  readonly name: string
  readonly kind: 'command' | 'image' | 'library' | 'admin'
  readonly nodes: number
  /** Rejects with what the user is told if the start is refused. */
  start(place: Place, spelling: Required<Spelling>): Promise<Started>
}

const children = new Set<OttlaProcess>()
let placeCount = 0

/** The folder of a start, and its ports. No other process uses `HOST`, so they are free. */
export class Place {
  readonly folder = mkdtempSync(join(inject('sharedFolder'), 'options-'))
  /** The first of 40 ports. */
  readonly port = 20_000 + 40 * (placeCount++ % 250)
  readonly composed = [30, 31, 32].map((offset) => `${HOST}:${this.port + offset}`)

  /** Returns the path of the file. */
  write(name: string, content: string | Buffer): string {
    writeFileSync(join(this.folder, name), content)
    return join(this.folder, name)
  }

  read(name: string): string {
    const path = join(this.folder, name)
    return existsSync(path) ? readFileSync(path, 'utf8') : ''
  }

  run(line: string, variables: Texts = {}, main?: string): OttlaProcess {
    const child = new OttlaProcess(line.split(' ').filter(Boolean), this.folder, variables, main)
    children.add(child)
    return child
  }
}

export async function endProcesses(): Promise<void> {
  await Promise.all([...children].map(stop))
  children.clear()
}

function stop(child: OttlaProcess): Promise<Ended> {
  child.process.kill()
  return child.end()
}

const LIBRARY = fileURLToPath(new URL('library.mjs', import.meta.url))
const PROGRAM = `process.on('SIGTERM', () => process.exit()), setInterval(() => {}, 1000)
  require('fs').writeFileSync('env.json', JSON.stringify(process.env) + '\\n')`
const READY = /^\{.*"msg":"ready"\}$/m
const byName = (urls: Texts) =>
  Object.fromEntries(SERVICES.map(({ name, option }) => [name, urls[option]]))

function composeFile({ composed }: Place): string {
  const services = composed.map(
    (address, id) => `
  kafka-${id}:
    image: apache/kafka:4.0.0
    ports: ["${address}:9092"]
    environment:
      KAFKA_NODE_ID: ${id}
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: OUT://:9092,IN://:9094,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: OUT://${address},IN://kafka-${id}:9094
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: OUT:\${PROTOCOL:-PLAINTEXT},IN:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: IN
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 0@kafka-0:9093,1@kafka-1:9093,2@kafka-2:9093
      KAFKA_NUM_PARTITIONS: \${KAFKA_NUM_PARTITIONS:-1}`,
  )
  const seed = `
  seed:
    image: apache/kafka:4.0.0
    profiles: [seeded]
    command: /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka-0:9094 --create --topic of-profile
  usual:
    image: apache/kafka:4.0.0
    command: /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka-0:9094 --create --topic of-setup`
  return `services:${services.join('')}${seed}\n`
}

function command(words: string, nodes: number): Entry {
  const isRun = words.startsWith('run')
  const start: Entry['start'] = async (place, { flags, variables }) => {
    place.write('compose.yaml', composeFile(place))
    place.write('program.cjs', PROGRAM)
    place.write('env.json', '')
    const line = `${words.replace('--compose', '$& compose.yaml')} --ready-file ready ${flags}`
    const port = /--(compose|port|base-port)/.test(line) ? '' : '--port 0'
    const child = place.run(`${line} ${port} ${isRun ? '-- node program.cjs' : ''}`, variables)
    const addresses = () => place.read('ready') || place.read('given-ready')
    const isDetached = flags.includes('--detach')
    const hasEnded = () => child.process.exitCode !== null || child.process.signalCode !== null
    const hasFailed = () => hasEnded() && !(isDetached && child.process.exitCode === 0)
    const isReady = () => addresses() !== '' && (!isRun || place.read('env.json').endsWith('\n'))
    if (isDetached) await child.end()
    await expect.poll(() => hasFailed() || isReady(), { timeout: 50_000 }).toBe(true)
    if (hasFailed()) throw new Error((await child.end()).stderr)
    const env = JSON.parse(place.read('env.json') || '{}')
    const services = async () => {
      if (words === 'serve') return [byName(JSON.parse((await child.prints(READY))[0]))]
      if (words === 'run')
        return [Object.fromEntries(SERVICES.map((it) => [it.name, env[it.urlVariable]]))]
      const { stdout } = await place.run('cluster status -o json', env).end()
      return JSON.parse(stdout).nodes.map(({ services = {} }) => services)
    }
    const brokers = addresses().trim().split(',')
    const end = () => (isDetached ? place.run('stop').end() : stop(child))
    return { brokers, env, services, stop: end }
  }
  return { name: `ottla ${words}`, kind: 'command', nodes, start }
}

async function readyLineOf(child: OttlaProcess): Promise<Started> {
  const [line] = await child.prints(READY).catch(async () => {
    throw new Error((await child.end()).stderr)
  })
  const { addresses, ca, nodes, ...urls } = JSON.parse(line)
  const services = async () => (nodes ?? [urls]).map(byName)
  return { brokers: addresses, ca, services, stop: () => stop(child) }
}

function library(name: string, nodes: number): Entry {
  const start: Entry['start'] = (place, { library }) =>
    readyLineOf(place.run(`${name} ${JSON.stringify(library)}`, {}, LIBRARY))
  return { name, kind: 'library', nodes, start }
}

export async function post(url: string, body: object) {
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) })
  const answer = await response.json()
  if (!response.ok) throw new Error(answer.error)
  return answer
}

function admin(name: string, fields: { brokers?: number }): Entry {
  let server: OttlaProcess | undefined
  const start: Entry['start'] = async (place, { library }) => {
    const line = `serve --memory --host ${HOST} --port 0 --admin-port 0 --topic saved:2`
    const child = server !== undefined && children.has(server) ? server : place.run(line)
    server = child
    const url = `${JSON.parse((await child.prints(READY))[0]).admin}/v1/test`
    if (library.snapshot) await post(`${url}/snapshots`, { name: library.snapshot })
    const { bootstrapServers, ca } = await post(`${url}/brokers`, { ...fields, ...library })
    const end = () => {
      server = undefined
      return stop(child)
    }
    return { brokers: bootstrapServers.split(','), ca, services: async () => [], stop: end }
  }
  return { name, kind: 'admin', nodes: fields.brokers ?? 1, start }
}

export const ENTRIES: readonly Entry[] = [
  command('serve', 1),
  {
    name: 'the variables of the image',
    kind: 'image',
    nodes: 1,
    start: (place, { image }) =>
      readyLineOf(place.run('serve', { KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0', ...image })),
  },
  command('run', 1),
  command('run --nodes 3', 3),
  command('run --compose', 3),
  command('cluster', 3),
  command('cluster --in-process', 3),
  command('cluster --compose', 3),
  library('startBroker', 1),
  library('startCluster', 3),
  admin('POST /v1/test/brokers', {}),
  admin('POST /v1/test/brokers with brokers: 3', { brokers: 3 }),
]
