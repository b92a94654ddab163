// Consumers of the stock clients, written as in their introductions: they have the default timers
// and catch no error. Each reads one topic in a group. As a job of `jobs.ts` it prints
// `record PARTITION OFFSET`, `assigned P,P,…` if its library tells, and `stopped`.
import { goProgram, rustProgram, streamsJars } from '../runner/toolchains.ts'
import { BILLING, inJava, inNode, inPython, JobProcess } from './jobs.ts'

/** A consumer commits after each record or poll, unless its mode is about commits. */
export type Mode =
  /** Commits as the library does by default. */
  | 'auto'
  | 'manual'
  /** As `auto`, but starts at the end of a partition that has no committed offset. */
  | 'latest'
  /** Does not commit. */
  | 'never'
  | 'cooperative'
  /** Has the instance id `one`. */
  | 'static'
  | 'kip-848'
  | 'share'
  /** Assigns all partitions to itself, and does not join the group. */
  | 'assign'
  /** Also keeps its offsets in memory, and seeks to them when it gets a partition. */
  | 'seek'
  /** Copies each record to the topic `out`, and commits its offset in the same transaction. */
  | 'transaction'
  /** Is an application of Kafka Streams without state. */
  | 'streams'

const USUAL = ['auto', 'manual', 'latest', 'never'] as const
const SPECIAL = ['cooperative', 'static', 'kip-848', 'assign', 'seek', 'transaction'] as const

export const CONSUMER_MODES = {
  kafkajs: [...USUAL, 'transaction'],
  '@platformatic/kafka': [...USUAL, 'static', 'kip-848', 'transaction'],
  Java: [...USUAL, ...SPECIAL, 'share', 'streams'],
  'confluent-kafka': [...USUAL, ...SPECIAL],
  'kafka-python': [...USUAL, 'cooperative', 'static', 'assign', 'transaction'],
  aiokafka: [...USUAL, 'static', 'assign', 'transaction'],
  // The default assignor of franz-go is cooperative, in all modes.
  'franz-go': [...USUAL, 'static', 'kip-848', 'transaction'],
  sarama: [...USUAL, 'cooperative', 'static'],
  'kafka-go': USUAL,
  // This client has only the protocol of KIP-848.
  'confluent-rust': USUAL,
} as const satisfies Record<string, readonly Mode[]>

export type Client = keyof typeof CONSUMER_MODES

const node = (client: Client) => inNode('consumers.mjs', client)
const python = (client: Client) => inPython('consumers.py', client)
const go = (client: Client) =>
  new JobProcess(goProgram('chaos-consumers', 'go/chaos/consumers'), [client])

const PROGRAMS: Record<Client, (client: Client) => JobProcess> = {
  kafkajs: node,
  '@platformatic/kafka': node,
  Java: () => inJava('Consumers.java', streamsJars()),
  'confluent-kafka': python,
  'kafka-python': python,
  aiokafka: python,
  'franz-go': go,
  sarama: go,
  'kafka-go': go,
  'confluent-rust': () => new JobProcess(rustProgram('rust', 'consumers'), []),
}

/** What a consumer has reported so far. Times are those of `performance.now()`. */
export interface StockConsumer {
  readonly records: { partition: number; offset: number; atMs: number }[]
  /**
   * All partitions that it held after each change. kafka-go, and franz-go with its default commits,
   * do not tell. sarama as `cooperative` and Platformatic as `kip-848` tell only when they join.
   */
  readonly assignments: { partitions: number[]; atMs: number }[]
  /** The error that ended it. */
  error: string | undefined
  /** Closes it. Resolves when it has closed or failed. */
  stop(): Promise<void>
}

const processes = new Map<Client, JobProcess>()

/** The first call for a client blocks while it builds the program, which then keeps running. */
export function prepareConsumers(client: Client): JobProcess {
  const program = processes.get(client) ?? PROGRAMS[client](client)
  processes.set(client, program)
  return program
}

export function startConsumer(
  client: Client,
  mode: Mode,
  servers: string,
  names = BILLING,
): StockConsumer {
  const program = prepareConsumers(client)
  let markEnded = () => {}
  const ended = new Promise<void>((resolve) => {
    markEnded = resolve
  })
  const consumer: StockConsumer = {
    records: [],
    assignments: [],
    error: undefined,
    stop() {
      askToStop()
      return ended
    },
  }
  const askToStop = program.start(
    servers,
    mode,
    (word, rest) => {
      const atMs = performance.now()
      const numbers = (rest.match(/\d+/g) ?? []).map(Number)
      const [partition = -1, offset = -1] = numbers
      if (word === 'record') consumer.records.push({ partition, offset, atMs })
      if (word === 'assigned')
        consumer.assignments.push({ partitions: numbers.sort((one, other) => one - other), atMs })
      if (word === 'error') consumer.error ??= rest
      if (word === 'error' || word === 'stopped') markEnded()
    },
    names,
  )
  return consumer
}

/** Kills the processes of all clients, with the consumers that still run. */
export function endConsumers(): void {
  for (const program of processes.values()) program.end()
  processes.clear()
}
