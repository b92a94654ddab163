/** A broker and two workers with a source and two sinks, and what can happen to them. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../src/client/offsets.ts'
import type { Position } from '../../src/client/topic-partition.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import type { BrokerProcess } from '../servers/broker-process.ts'
import { startOttla } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { type Databases, HISTORY, KEYED } from './databases.ts'
import { SnapshotGate } from './snapshot-gate.ts'
import { killIfThere, sinkTo, Worker } from './worker.ts'

export const FORMATS = ['JSON without schemas', 'Avro', 'JSON with schemas'] as const

export const DEADLINE_MS = 180_000

/** One with a key, and one without. */
export const LARGE_TABLES = ['pgbench_accounts', HISTORY]

const topicOf = (table: string) => `bank.public.${table}`

export class Pipeline {
  readonly gate: SnapshotGate
  readonly #databases: Databases
  readonly #format: (typeof FORMATS)[number]
  readonly #workers: Worker[] = []
  #broker: BrokerProcess | undefined
  #client: KafkaClient | undefined
  #registryPort = 0

  constructor(databases: Databases, format: (typeof FORMATS)[number]) {
    this.gate = new SnapshotGate(databases.server, LARGE_TABLES)
    this.#databases = databases
    this.#format = format
  }

  /** `which` chooses among the workers that run a connector. */
  readonly faults = {
    processes: async () => {
      for (const pid of this.#workers.flatMap((worker) => worker.children())) killIfThere(pid)
    },
    worker: async (which: number) => {
      const worker = await this.#busyWorker(which)
      await worker.kill()
      await worker.start()
    },
    /** It wakes up when the other one has taken over, and goes on where it was. */
    hang: async (which: number) => {
      const worker = await this.#busyWorker(which)
      const other = this.#workers.find((each) => each !== worker)!
      worker.signal('SIGSTOP')
      const hasTakenOver = async () => {
        const tasks = [...(await this.#tasks(other)).values()]
        const runners = new Set(tasks.map((task) => task?.state === 'RUNNING' && task.worker_id))
        return other.children().length === tasks.length && runners.size === 1 && !runners.has(false)
      }
      await until('the other worker runs all', hasTakenOver, DEADLINE_MS)
      worker.signal('SIGCONT')
    },
    broker: async () => {
      await this.#broker?.kill()
      await this.#broker?.start()
    },
    connections: async () => {
      await this.#databases.server.query(
        "select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'ottla %'",
      )
    },
  }

  async start(): Promise<void> {
    this.#registryPort = await freePort()
    this.#broker = await startOttla({
      'ottla.schema.registry.port': `${this.#registryPort}`,
      'group.min.session.timeout.ms': '3000',
      'group.initial.rebalance.delay.ms': '0',
    })
    const { address } = this.#broker
    this.#client = await clusterClient(address, { timeoutMs: 60_000 })
    this.#workers.push(new Worker(address, await freePort()), new Worker(address, await freePort()))
    await Promise.all(this.#workers.map((worker) => worker.start()))
  }

  async createConnectors(): Promise<void> {
    const { server, original, copy } = this.#databases
    const hasSchemas = this.#format !== 'JSON without schemas'
    if (hasSchemas) await this.#databases.dropInCopy(['pgbench_accounts', 'documents', HISTORY])
    const sink = {
      ...sinkTo(server, copy),
      'collection.name.format': `\${source.table}`,
      'schema.evolution': 'basic',
      'column.types.match.source': `${!hasSchemas}`,
    }
    const connectors = {
      keyed: {
        ...sink,
        topics: KEYED.map(topicOf).join(),
        'insert.mode': 'upsert',
        'primary.key.mode': 'record_key',
        'delete.enabled': 'true',
      },
      history: { ...sink, topics: topicOf(HISTORY) },
      source: {
        'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
        'topic.prefix': 'bank',
        'database.hostname': server.host,
        'database.port': `${await this.gate.listen()}`,
        'database.user': server.user,
        'database.password': server.password,
        'database.dbname': original,
        'slot.name': original,
        'event.converting.failure.handling.mode': 'fail',
      },
    }
    for (const [name, config] of Object.entries(connectors)) {
      const all = { ...config, ...this.#converter('key'), ...this.#converter('value') }
      await this.#workers[0]?.call('PUT', `/connectors/${name}/config`, all)
    }
  }

  /** Whether the snapshot has sent some of its rows, committed or not, and cannot read the others. */
  async isInMiddleOf(table: string): Promise<boolean> {
    if (!this.gate.holds(table)) return false
    const [client, topic] = [this.#client!, topicOf(table)]
    if (!(await client.metadata([topic])).topics[0]?.partitions.length) return false
    const question = { topic, partition: 0, time: OffsetTime.latest }
    const [end] = await listOffsets(client, [question], 'read_uncommitted')
    return (end?.offset ?? 0) > 0
  }

  async isAllStored(): Promise<boolean> {
    const stored = await this.#stored()
    const ends = await this.#ends(stored, 'read_uncommitted')
    const isAtEnd = (end: Position) =>
      stored.some(({ topic, offset }) => topic === end.topic && offset === end.offset)
    return stored.length === KEYED.length + 1 && ends.every(isAtEnd)
  }

  /** For a loop that waits: none of the faults may need a user. */
  async pauseUnlessFailed(): Promise<false> {
    await Promise.all([this.#tasks(this.#workers[0]!), sleep(60)])
    return false
  }

  /** With what tells where a copy has stopped: the slot, the sinks' offsets, the topics' ends. */
  async logs(): Promise<string> {
    const { server } = this.#databases
    const workers = this.#workers.map(({ log }) => log.slice(-4_000))
    const stored = this.#stored()
    const states = await Promise.allSettled([
      server.query(
        'select active, pg_current_wal_lsn() - confirmed_flush_lsn as lag from pg_replication_slots',
      ),
      stored,
      stored.then((each) => this.#ends(each, 'read_committed')),
      stored.then((each) => this.#ends(each, 'read_uncommitted')),
    ])
    const texts = states.map((state) => JSON.stringify(state))
    return [...workers, this.#broker?.log(), server.log(), ...texts].join('\n-----\n')
  }

  async dispose(): Promise<void> {
    this.gate.close()
    this.#client?.close()
    await Promise.all(this.#workers.map((worker) => worker.dispose()))
    await this.#broker?.dispose()
  }

  #stored(): Promise<Position[]> {
    const { server, copy } = this.#databases
    const sql = 'select topic, partition, next_offset::integer as offset from ottla_connect_offsets'
    return server.query<Position>(sql, { database: copy })
  }

  #ends(partitions: readonly Position[], isolation: 'read_committed' | 'read_uncommitted') {
    const questions = partitions.map((each) => ({ ...each, time: OffsetTime.latest }))
    return listOffsets(this.#client!, questions, isolation)
  }

  #converter(part: string): Record<string, string> {
    if (this.#format !== 'Avro') {
      return { [`${part}.converter.schemas.enable`]: `${this.#format === 'JSON with schemas'}` }
    }
    return {
      [`${part}.converter`]: 'io.confluent.connect.avro.AvroConverter',
      [`${part}.converter.schema.registry.url`]: `http://127.0.0.1:${this.#registryPort}`,
    }
  }

  /** None while the worker is busy finding the cluster again. */
  #tasks(worker: Worker): ReturnType<Worker['tasks']> {
    return worker.tasks().catch((error: Error) => {
      if (error.message.includes('has failed')) throw error
      return new Map()
    })
  }

  #busyWorker(which: number): Promise<Worker> {
    return until('a worker runs a connector', () => {
      const busy = this.#workers.filter((worker) => worker.children().length > 0)
      return busy[which % busy.length]
    })
  }
}
