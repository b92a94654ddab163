import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { run } from '../compat-tests/runner/command.ts'
import {
  clientJars,
  goProgram,
  kafkaVersion,
  requireProgram,
} from '../compat-tests/runner/toolchains.ts'
import type { Settings } from '../compat-tests/servers/server.ts'
import { compileC } from './compile-c.ts'
import { temporaryFolder } from './measuring.ts'
import { writeOrders } from './orders.ts'

const javaSource = fileURLToPath(new URL('./clients/OrderClients.java', import.meta.url))

/** The programs in `clients/` say what each load does, and what its latency is. */
export type Client =
  | {
      readonly library: 'librdkafka'
      readonly load: 'produce' | 'follow' | 'replay'
      readonly properties: Settings
    }
  | { readonly library: 'java'; readonly load: JavaLoad }
  | FranzGo

export interface FranzGo {
  readonly library: 'franz-go'
  readonly load:
    | ('history' | 'replay' | 'by-time' | 'bulk' | 'live' | 'commits' | 'transactions')
    | ('round-trips' | 'comeback' | 'metadata')
  readonly flags: {
    readonly clients?: number
    readonly recordBytes?: number
    readonly batchBytes?: number
    readonly certificate?: string
    readonly assigned?: string
  }
}

export type JavaLoad = 'produce' | 'group' | 'round-trips' | 'kilobytes' | 'paced'

/** Returns the client with TLS, trusting the certificate in that file. */
export function withTls(client: Client, certificate: string): Client {
  if (client.library === 'java') throw new Error('the loads in Java have no TLS')
  if (client.library === 'franz-go') return { ...client, flags: { ...client.flags, certificate } }
  const tls = { 'security.protocol': 'ssl', 'ssl.ca.location': certificate }
  return { ...client, properties: { ...client.properties, ...tls } }
}

/** A client sends until it reaches either limit, and then waits for all acknowledgements. */
export interface Target {
  readonly address: string
  readonly topic: string
  readonly seconds: number
  readonly maxRecords: number
}

export interface Sent {
  readonly records: number
  /** Size of the keys and values, uncompressed. */
  readonly bytes: number
  readonly seconds: number
  /** Processor time of the clients. */
  readonly cpuSeconds: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  /** The number and the total size of the requests, where each is for one partition. */
  readonly requests?: number
  readonly requestBytes?: number
  /** The number of batches, by the metrics of Java's producer. */
  readonly batches?: number
}

/** The clients of the loads. Each is compiled or started when it is first needed. */
export class OrderClients {
  readonly #folder = temporaryFolder('orders')
  readonly #orders = join(this.#folder, 'orders')
  #program: string | undefined
  #franzGo: string | undefined
  #java: JavaProcess | undefined

  constructor() {
    process.once('exit', () => {
      this.#java?.kill()
      rmSync(this.#folder, { recursive: true, force: true })
    })
    writeOrders(this.#orders)
  }

  async send(client: Client, { address, topic, seconds, maxRecords }: Target): Promise<Sent> {
    const limits = [`${seconds}`, `${maxRecords}`]
    if (client.library === 'java') {
      if (!this.#java?.isRunning) this.#java = new JavaProcess(this.#orders)
      return JSON.parse(await this.#java.ask([client.load, address, topic, ...limits])) as Sent
    }
    if (client.library === 'franz-go') {
      this.#franzGo ??= goProgram('bench', '../bench/clients/franz-go')
      const flags = Object.entries(client.flags).map(([name, value]) => `-${name}=${value}`)
      return runLoad(this.#franzGo, [client.load, address, topic, ...limits, ...flags], seconds)
    }
    this.#program ??= compileC('clients/order-clients.c', this.#folder, 'rdkafka')
    const properties = Object.entries({
      'bootstrap.servers': address,
      acks: 'all',
      'enable.idempotence': 'true',
      ...client.properties,
    }).map(([key, value]) => `${key}=${value}`)
    const words = [client.load, this.#orders, topic, ...limits, ...properties]
    return runLoad(this.#program, words, seconds)
  }

  async leaveGroups(): Promise<void> {
    if (this.#java?.isRunning) await this.#java.ask(['leave-groups'])
  }
}

async function runLoad(program: string, words: string[], seconds: number): Promise<Sent> {
  const { stdout } = await run(program, words, { deadlineMs: (seconds + 180) * 1000 })
  return JSON.parse(stdout.toString()) as Sent
}

class JavaProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string>
  #errors = ''
  isRunning = true

  constructor(orders: string) {
    const options = ['-Xms1g', '-Xmx1g', '-cp', join(clientJars(kafkaVersion), '*')]
    this.#child = spawn(requireProgram('java'), [...options, javaSource, orders])
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]()
    this.#child.stderr.on('data', (bytes: Buffer) => {
      this.#errors = `${this.#errors}${bytes}`.slice(-2_000)
    })
    // `ask` reports the end of the process.
    this.#child.stdin.on('error', () => this.#child.stdin.destroy())
  }

  async ask(words: readonly string[]): Promise<string> {
    this.#child.stdin.write(`${words.join(' ')}\n`)
    const line = await this.#lines.next()
    if (!line.done) return line.value
    this.isRunning = false
    throw new Error(`the Java client ended: ${this.#errors}`)
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }
}
