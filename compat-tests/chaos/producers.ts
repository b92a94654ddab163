// Producers of the stock clients, with their defaults. Every 250 ms each sends the next six numbers,
// as values with the key `number % 12`. As a job of `jobs.ts` it prints `written NUMBER MS` or
// `failed NUMBER MS TEXT` for each, where MS is the time since the application gave it the record.

import { clientJars, goProgram, kafkaVersion, rustProgram } from '../runner/toolchains.ts'
import type { Client } from './consumers.ts'
import { inJava, inNode, inPython, JobProcess } from './jobs.ts'

export const KEYS = 12

const node = (client: Client) => inNode('producers.mjs', client)
const python = (client: Client) => inPython('producers.py', client)
const go = (client: Client) =>
  new JobProcess(goProgram('chaos-producers', 'go/chaos/producers'), [client])

const PROGRAMS: Record<Client, (client: Client) => JobProcess> = {
  kafkajs: node,
  '@platformatic/kafka': node,
  Java: () => inJava('Producers.java', clientJars(kafkaVersion)),
  'confluent-kafka': python,
  'kafka-python': python,
  aiokafka: python,
  'franz-go': go,
  sarama: go,
  'kafka-go': go,
  'confluent-rust': () => new JobProcess(rustProgram('rust', 'producers'), []),
}

/** What a producer has reported so far. Times are those of `performance.now()`. */
export class StockProducer {
  readonly outcomes: { number: number; tookMs: number; atMs: number; error?: string }[] = []
  /** The error that ended it. */
  error: string | undefined
  readonly #program: JobProcess
  readonly #ended = Promise.withResolvers<void>()
  #askToStop = () => {}

  /** Blocks while it builds the program. */
  constructor(client: Client) {
    this.#program = PROGRAMS[client](client)
  }

  start(servers: string, topic: string): void {
    const listen = (word: string, rest: string) => {
      const [number, tookMs, ...text] = rest.split(' ')
      const outcome = { number: Number(number), tookMs: Number(tookMs), atMs: performance.now() }
      if (word === 'written') this.outcomes.push(outcome)
      if (word === 'failed') this.outcomes.push({ ...outcome, error: text.join(' ') })
      if (word === 'error') this.error ??= rest
      if (word === 'error' || word === 'stopped') this.#ended.resolve()
    }
    this.#askToStop = this.#program.start(servers, 'default', listen, { group: 'none', topic })
  }

  /** Resolves when all its records have an outcome, and its process has ended. */
  async stop(): Promise<void> {
    this.#askToStop()
    await this.#ended.promise
    this.#program.end()
  }
}
