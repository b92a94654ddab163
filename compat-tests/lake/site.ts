import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import kafkajs from 'kafkajs'
import { Command } from '../runner/command.ts'
import type { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { type Settings, testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'

/** Parquet with its own types, which may change. whole-folders.ts checks the defaults. */
export const PARQUET = {
  'format.class': 'io.confluent.connect.s3.format.parquet.ParquetFormat',
  'ottla.parquet.portable.types': 'false',
  'ottla.parquet.on.type.change': 'allow',
}
export const PLAIN_JSON = { 'value.converter.schemas.enable': 'false' }

interface Worker {
  readonly port: number
  readonly command: Command
}

/** A broker with a registry, workers of their own, and a folder. */
export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'lake-'))
  readonly registryUrl: string
  readonly kafka: kafkajs.Kafka
  readonly #broker: BrokerProcess
  #workers: Worker[] = []

  constructor(broker: BrokerProcess, registryPort: number) {
    this.#broker = broker
    this.registryUrl = `http://127.0.0.1:${registryPort}`
    this.kafka = new kafkajs.Kafka({
      brokers: [broker.address],
      logLevel: kafkajs.logLevel.NOTHING,
    })
  }

  static async start(): Promise<Site> {
    const port = await freePort()
    const settings = { ...testSettings, 'ottla.schema.registry.port': `${port}` }
    return new Site(await startOttla(settings), port)
  }

  get address(): string {
    return this.#broker.address
  }

  async startWorker(): Promise<void> {
    const port = await freePort()
    const words = ['connect', '-b', this.#broker.address, '--port', `${port}`]
    const command = new Command(process.execPath, [ottlaMain, ...words])
    await until('the worker listens', () => {
      assert.equal(command.child.exitCode, null, command.complaints)
      return command.printed.includes('Connect worker')
    })
    this.#workers.push({ port, command })
  }

  /** The worker that has the only connector is that with a process below it. */
  async killBusyWorker(): Promise<void> {
    const isBusy = ({ command: { child } }: Worker) =>
      readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8') !== ''
    const worker = await until('a worker has the connector', () => this.#workers.find(isBusy))
    this.#workers = this.#workers.filter((other) => other !== worker)
    await worker.command.end('SIGKILL')
  }

  async call(method: string, path: string, body?: object) {
    const response = await fetch(`http://127.0.0.1:${this.#workers[0]?.port}/connectors${path}`, {
      method,
      headers: { 'content-type': 'application/json' },
      body: body && JSON.stringify(body),
    })
    const text = await response.text()
    assert.ok(response.ok, text)
    return text === '' ? undefined : JSON.parse(text)
  }

  async taskOf(name: string): Promise<Record<string, string> | undefined> {
    return (await this.call('GET', `/${name}/status`)).tasks[0]
  }

  /** Creates or changes a sink. By default it reads the topic of its name into the folder. */
  async put(name: string, config: Settings): Promise<void> {
    await this.call('PUT', `/${name}/config`, {
      'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
      topics: name,
      'store.url': pathToFileURL(this.folder).href,
      'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
      ...config,
    })
  }

  /** Resolves when the sum of the connector's offsets has reached this. */
  async stored(name: string, sum: number): Promise<void> {
    await until(`${name} has stored ${sum}`, async () => {
      const task = await this.taskOf(name)
      assert.notEqual(task?.state, 'FAILED', task?.trace)
      const offsets: { offset: { kafka_offset: number } }[] = (
        await this.call('GET', `/${name}/offsets`)
      ).offsets
      return offsets.reduce((all, { offset }) => all + offset.kafka_offset, 0) >= sum
    })
  }

  async createTopic(topic: string, numPartitions: number): Promise<void> {
    const admin = this.kafka.admin()
    await admin.createTopics({ topics: [{ topic, numPartitions }] })
    await admin.disconnect()
  }

  async fill(topic: string, values: readonly (Buffer | string | null)[]): Promise<void> {
    await this.createTopic(topic, 1)
    const producer = this.kafka.producer({ createPartitioner: () => () => 0 })
    await producer.connect()
    await producer.send({ topic, messages: values.map((value) => ({ value })) })
    await producer.disconnect()
  }

  async dispose(): Promise<void> {
    await Promise.all(this.#workers.map(({ command }) => command.end()))
    await this.#broker.dispose()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
