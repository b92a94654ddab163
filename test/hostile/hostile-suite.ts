import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest'
import { type ApiName, ErrorCode, type RequestDrafts, type Responses } from '#protocol'
import { startTestBroker } from '../start-broker.ts'
import { batchOf, oneRecord } from './batches.ts'
import { HostileClient } from './hostile-client.ts'
import { collectGarbage, cpuMs, heldBytes } from './process-usage.ts'

const MAX_RISE_BYTES = 50 * 1024 * 1024
/** Measured in CPU time, because elapsed time is meaningless on a busy machine. */
const MAX_STALL_CPU_MS = 1000

export interface HostileSuite {
  readonly port: number
  /** Opens a connection, which is destroyed after the test. */
  connect(): Promise<HostileClient>
  /** Sends one request on a separate connection. */
  send<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]>
  /** Creates a topic with one partition. */
  topic(name: string, configs?: Record<string, string>): Promise<void>
  /** Produces these bytes as the records of partition 0, and returns the error code. */
  produceError(topic: string, records: Buffer, version?: number): Promise<number>
  /** Returns the log end offset of partition 0. */
  endOffset(topic: string): Promise<number>
}

/**
 * Starts a broker for one file of attacks. After each attack, a client connected before must still
 * be served and find its topic intact. All attacks together may retain at most 50 MiB, and none may
 * block the event loop for a second.
 */
export function hostileSuite(overrides: Record<string, string> = {}): HostileSuite {
  let broker: Awaited<ReturnType<typeof startTestBroker>> | undefined
  let bystander: HostileClient | undefined
  let watch: LoopWatch | undefined
  let heldBytesBefore = 0
  let produced = 0
  const clients: HostileClient[] = []

  const suite: HostileSuite = {
    get port() {
      return broker!.port
    },
    connect: async () => {
      const client = await HostileClient.connect(broker!.port)
      clients.push(client)
      return client
    },
    send: async (name, version, request) => {
      const client = await suite.connect()
      const response = await client.send(name, version, request)
      client.destroy()
      return response
    },
    topic: async (name, configs = {}) => {
      const topic = {
        name,
        numPartitions: 1,
        replicationFactor: 1,
        assignments: [],
        configs: Object.entries(configs).map(([key, value]) => ({ name: key, value })),
      }
      const response = await suite.send('CreateTopics', 5, { topics: [topic], timeoutMs: 10_000 })
      expect(response.topics.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.NONE])
    },
    produceError: async (topic, records, version = 9) => {
      const response = await suite.send('Produce', version, {
        acks: 1,
        timeoutMs: 10_000,
        topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
      })
      return response.responses[0]!.partitionResponses[0]!.errorCode
    },
    endOffset: async (topic) => {
      const response = await suite.send('ListOffsets', 6, {
        replicaId: -1,
        topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
      })
      return response.topics[0]!.partitions[0]!.offset
    },
  }

  async function bystanderWorks(): Promise<void> {
    const response = await bystander!.send('Produce', 9, {
      acks: 1,
      timeoutMs: 10_000,
      topicData: [
        { name: 'bystander', partitionData: [{ index: 0, records: batchOf(oneRecord) }] },
      ],
    })
    expect(response.responses[0]!.partitionResponses[0]).toMatchObject({
      errorCode: ErrorCode.NONE,
      baseOffset: produced++,
    })
  }

  /**
   * Memory retained by all attacks so far. Garbage is only collected if the limit may be exceeded,
   * because that takes longer than most attacks.
   */
  async function risenBytes(): Promise<number> {
    if (heldBytes() - heldBytesBefore >= MAX_RISE_BYTES) await collectGarbage()
    return heldBytes() - heldBytesBefore
  }

  beforeAll(async () => {
    broker = await startTestBroker({
      'ottla.connection.frame.timeout.ms': '300',
      'ottla.connection.write.timeout.ms': '500',
      'ottla.connection.queued.response.max.bytes': `${1024 * 1024}`,
      ...overrides,
    })
    bystander = await HostileClient.connect(broker.port)
    await suite.topic('bystander')
    await coordinatorReady(bystander)
    await bystanderWorks()
    await collectGarbage()
    heldBytesBefore = heldBytes()
  })

  beforeEach(() => {
    watch = new LoopWatch()
  })

  afterEach(async () => {
    await bystanderWorks()
    const longestCpuMs = watch!.stop()
    for (const client of clients.splice(0)) client.destroy()
    expect(await risenBytes()).toBeLessThan(MAX_RISE_BYTES)
    expect(longestCpuMs).toBeLessThan(MAX_STALL_CPU_MS)
  })

  afterAll(async () => {
    bystander?.destroy()
    await broker?.close()
  })

  return suite
}

/** The first FindCoordinator request creates __consumer_offsets. */
async function coordinatorReady(client: HostileClient): Promise<void> {
  for (;;) {
    const { errorCode } = await client.send('FindCoordinator', 1, { key: 'group', keyType: 0 })
    if (errorCode === ErrorCode.NONE) break
    expect(errorCode).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
  for (;;) {
    const heartbeat = { groupId: 'group', generationId: 1, memberId: 'nobody' }
    const { errorCode } = await client.send('Heartbeat', 1, heartbeat)
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) return
    expect(errorCode).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  }
}

/** Measures the longest turn of the event loop, in CPU time. */
class LoopWatch {
  #longestCpuMs = 0
  #cpuMs = cpuMs()
  readonly #timer: NodeJS.Timeout

  constructor() {
    const look = () => {
      const now = cpuMs()
      this.#longestCpuMs = Math.max(this.#longestCpuMs, now - this.#cpuMs)
      this.#cpuMs = now
    }
    this.#timer = setInterval(look, 20)
  }

  stop(): number {
    clearInterval(this.#timer)
    return this.#longestCpuMs
  }
}
