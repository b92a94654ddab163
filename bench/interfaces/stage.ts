import { equal } from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import kafkajs from 'kafkajs'
import { kcat } from '../../compat-tests/runner/toolchains.ts'
import { freePort } from '../../compat-tests/servers/readiness.ts'
import { until } from '../../compat-tests/servers/until.ts'
import { startOttla } from '../processes.ts'
import { commandMs } from './cpu.ts'
import { FILES } from './inputs.ts'

type Settings = Readonly<Record<string, string>>
export type Node = Awaited<ReturnType<Stage['node']>>

/** Rare enough that asking costs a server little. */
const POLL_MS = 100
const MAX_WAIT_MS = 120_000

export const polled = <T>(what: string, probe: () => T | Promise<T>) =>
  until(what, probe, MAX_WAIT_MS, POLL_MS)

export const kafkaAt = (address: string) =>
  new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING })

/** Returns a function that makes its result once for each count. */
export function onceEach<T>(make: (count: number) => T): (count: number) => T {
  const made = new Map<number, T>()
  return (count) => made.getOrInsertComputed(count, make)
}

/** The servers and files of one row, which end with it. */
export class Stage extends AsyncDisposableStack {
  /** The folder `dist` of the measured build. */
  readonly dist: string
  readonly folder: string
  /** The file with the output of the last command. */
  readonly output: string
  readonly #inputs: string
  #names = 0

  /** All rows share the folder `inputs`. */
  constructor(checkout: string, inputs: string) {
    super()
    this.dist = join(checkout, 'dist')
    this.#inputs = inputs
    this.folder = mkdtempSync(join(inputs, 'row-'))
    this.output = join(this.folder, 'output')
    this.defer(() => rmSync(this.folder, { recursive: true }))
  }

  /** For a topic, a table or a connector. */
  newName(): string {
    return `bench${++this.#names}`
  }

  /** Returns the path of a file with so many orders. */
  file(count: number, kind: keyof typeof FILES = 'jsonl'): string {
    const path = join(this.#inputs, `${count}.${kind}`)
    if (!existsSync(path)) writeFileSync(path, FILES[kind](count))
    return path
  }

  running<Server extends { stop(): Promise<unknown> }>(server: Server): Server {
    return this.adopt(server, async () => void (await server.stop()))
  }

  /** Resolves to the CPU time of a command. */
  run(...words: string[]): Promise<number> {
    return commandMs(words, this.output)
  }

  /** Checks how many lines the last command has printed. */
  expectLines(count: number): void {
    const bytes = readFileSync(this.output)
    let lines = 0
    for (let at = bytes.indexOf(10); at >= 0; at = bytes.indexOf(10, at + 1)) lines++
    equal(lines, count, `${lines} lines were printed in place of ${count}`)
  }

  /**
   * Starts a node with these services, each named as in its key `ottla.NAME.port`. It writes to
   * files without fsync, since no peer syncs.
   */
  async node(services: readonly string[] = [], more: Settings = {}, memory = false) {
    const ports = new Map<string, number>()
    const settings: Record<string, string> = { 'ottla.flush.policy': 'os', ...more }
    for (const name of services) {
      ports.set(name, await freePort())
      settings[`ottla.${name}.port`] = `${ports.get(name)}`
    }
    const main = join(this.dist, 'main.js')
    const folder = mkdtempSync(join(this.folder, 'node-'))
    const { host, port, pid } = this.running(await startOttla({ main, settings, memory, folder }))
    const address = `${host}:${port}`
    const admin = kafkaAt(address).admin()
    await admin.connect()
    this.defer(() => admin.disconnect())
    const newTopic = async (topic = this.newName()) => {
      await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
      return topic
    }
    const endOf = async (topic: string) => Number((await admin.fetchTopicOffsets(topic))[0]?.high)
    const kcatMs = (...words: string[]) => this.run(kcat(), '-b', address, ...words)
    return {
      pid,
      address,
      admin,
      newTopic,
      kcatMs,
      ottlaMs: (...words: string[]) => this.run(process.execPath, main, ...words, '-b', address),
      hostOf: (service: string) => `${host}:${ports.get(service)}`,
      expectRecords: async (topic: string, count: number) => equal(await endOf(topic), count),
      /** Waits until so many offsets are committed. */
      committed: (topic: string, count: number) =>
        polled(`${topic} has ${count} records`, async () => (await endOf(topic)) >= count),
      /** For topics with transactions, whose markers have offsets too. */
      expectCommitted: async (topic: string, count: number) => {
        await kcatMs('-C', '-t', topic, '-e', '-q', '-f', '%o\n', '-X', 'fetch.wait.max.ms=10')
        this.expectLines(count)
      },
      /** Resolves to a new topic with the lines of a file. */
      topicWith: async (file: string) => {
        const topic = await newTopic()
        await kcatMs('-P', '-t', topic, '-l', file)
        return topic
      },
    }
  }
}
