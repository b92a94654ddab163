import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { ErrorCode } from '#protocol'
import { BrokerClient } from '../test/broker-client.ts'
import { processorMs } from './measuring.ts'
import { startOttla } from './processes.ts'

// Measures groups with many members: the time until partitions are balanced, how many move when a
// member leaves, how often members rejoin, and the processor time of the broker. See README.md.

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '1000' },
    classic: { type: 'string', default: '200' },
    partitions: { type: 'string', default: '1000' },
  },
})
const partitions = Number(values.partitions)
const TOPIC = 'orders'
const CLASSIC_HEARTBEAT_MS = 3_000
const LIMIT_MS = 120_000

abstract class Member {
  readonly #port: number
  #client: BrokerClient | undefined
  owned: ReadonlySet<number> = new Set()
  /** Number of partitions assigned or revoked. */
  moves = 0
  joins = 0
  #life: Promise<void> = Promise.resolve()
  readonly #end = new AbortController()

  constructor(port: number) {
    this.#port = port
  }

  protected get client(): BrokerClient {
    if (this.#client === undefined) throw new Error('the member has not been started')
    return this.#client
  }

  /** Joins the group, and stays until `stop`. */
  async start(): Promise<void> {
    this.#client = await BrokerClient.connect(this.#port)
    const pauseMs = await this.step()
    this.#life = this.#live(pauseMs)
  }

  async #live(firstPauseMs: number): Promise<void> {
    const { signal } = this.#end
    for (let pauseMs = firstPauseMs; !signal.aborted; ) {
      await pause(pauseMs, undefined, { signal }).catch(() => undefined)
      if (!signal.aborted) pauseMs = await this.step()
    }
  }

  async stop(): Promise<void> {
    this.#end.abort()
    await this.#life
    await this.leave()
  }

  protected take(all: readonly number[]): void {
    const before = this.owned
    this.owned = new Set(all)
    for (const partition of all) if (!before.has(partition)) this.moves++
    for (const partition of before) if (!this.owned.has(partition)) this.moves++
  }

  /** Sends the next request of the protocol. Returns the pause after it. */
  abstract step(): Promise<number>
  abstract leave(): Promise<void>
}

class ConsumerMember extends Member {
  readonly #topicId: string
  readonly #memberId = Buffer.from(crypto.getRandomValues(new Uint8Array(16))).toString('base64url')
  #epoch = 0

  constructor(port: number, topicId: string) {
    super(port)
    this.#topicId = topicId
  }

  async step(): Promise<number> {
    const joins = this.#epoch === 0
    const topic = { topicId: this.#topicId, partitions: [...this.owned] }
    const response = await this.client.send('ConsumerGroupHeartbeat', 1, {
      groupId: 'consumers',
      memberId: this.#memberId,
      memberEpoch: this.#epoch,
      rebalanceTimeoutMs: joins ? 300_000 : -1,
      subscribedTopicNames: joins ? [TOPIC] : null,
      subscribedTopicRegex: null,
      topicPartitions: this.owned.size === 0 ? [] : [topic],
    })
    if (response.errorCode !== ErrorCode.NONE)
      throw new Error(`heartbeat: ${response.errorMessage}`)
    this.#epoch = response.memberEpoch
    if (response.assignment === null) return response.heartbeatIntervalMs
    const { size } = this.owned
    this.take(response.assignment.topicPartitions.flatMap((each) => each.partitions))
    // A member that has given up partitions reports that immediately.
    return this.owned.size < size ? 0 : response.heartbeatIntervalMs
  }

  async leave(): Promise<void> {
    const request = { groupId: 'consumers', memberId: this.#memberId, memberEpoch: -1 }
    await this.client.send('ConsumerGroupHeartbeat', 1, {
      ...request,
      subscribedTopicRegex: null,
    })
  }
}

/**
 * The leader assigns partition i to member i modulo the number of members. The broker does not
 * interpret classic assignments.
 */
class ClassicMember extends Member {
  #memberId = ''
  #generationId = -1

  async step(): Promise<number> {
    const isMember = this.#generationId >= 0
    if (isMember && (await this.#heartbeat()) === ErrorCode.NONE) return CLASSIC_HEARTBEAT_MS
    await this.#join()
    return CLASSIC_HEARTBEAT_MS
  }

  async #heartbeat(): Promise<number> {
    const { errorCode } = await this.client.send('Heartbeat', 4, {
      groupId: 'classics',
      generationId: this.#generationId,
      memberId: this.#memberId,
    })
    return errorCode
  }

  async #join(): Promise<void> {
    for (;;) {
      const joined = await this.client.send('JoinGroup', 9, {
        groupId: 'classics',
        sessionTimeoutMs: 45_000,
        rebalanceTimeoutMs: 300_000,
        memberId: this.#memberId,
        protocolType: 'bench',
        protocols: [{ name: 'modulo', metadata: Buffer.alloc(100) }],
      })
      this.#memberId = joined.memberId
      if (joined.errorCode === ErrorCode.MEMBER_ID_REQUIRED) continue
      if (joined.errorCode !== ErrorCode.NONE) throw new Error(`JoinGroup: ${joined.errorCode}`)
      this.joins++
      this.#generationId = joined.generationId
      const synced = await this.client.send('SyncGroup', 5, {
        groupId: 'classics',
        generationId: joined.generationId,
        memberId: this.#memberId,
        protocolType: 'bench',
        protocolName: 'modulo',
        assignments: joined.members.map(({ memberId }, index) => ({
          memberId,
          assignment: Buffer.from(JSON.stringify(everyNth(index, joined.members.length))),
        })),
      })
      if (synced.errorCode === ErrorCode.REBALANCE_IN_PROGRESS) continue
      if (synced.errorCode !== ErrorCode.NONE) throw new Error(`SyncGroup: ${synced.errorCode}`)
      this.take(JSON.parse(synced.assignment.toString()) as number[])
      return
    }
  }

  async leave(): Promise<void> {
    const members = [{ memberId: this.#memberId }]
    await this.client.send('LeaveGroup', 5, { groupId: 'classics', members })
  }
}

function everyNth(first: number, step: number): number[] {
  const all: number[] = []
  for (let partition = first; partition < partitions; partition += step) all.push(partition)
  return all
}

/**
 * True if every partition has an owner, and the members' numbers of partitions differ by at most
 * one.
 */
function isShared(members: readonly Member[]): boolean {
  const sizes = members.map(({ owned }) => owned.size)
  const sum = sizes.reduce((total, size) => total + size, 0)
  return sum === partitions && Math.max(...sizes) - Math.min(...sizes) <= 1
}

async function untilShared(members: readonly Member[]): Promise<number> {
  const startMs = performance.now()
  while (!isShared(members)) {
    if (performance.now() - startMs > LIMIT_MS) throw new Error('the group does not come to rest')
    await pause(20)
  }
  return Math.round(performance.now() - startMs)
}

async function run(name: string, members: Member[]): Promise<void> {
  const cpuMs = () => processorMs(server.pid)
  const total = (what: 'moves' | 'joins') => members.reduce((sum, each) => sum + each[what], 0)
  const startMs = performance.now()
  const startCpuMs = cpuMs()
  await Promise.all(members.map((member) => member.start()))
  const joinedMs = Math.round(performance.now() - startMs)
  const sharedMs = await untilShared(members)
  const joinCpuMs = cpuMs() - startCpuMs
  console.log(`${name}: ${members.length} members over ${partitions} partitions`)
  console.log(
    `  joined in ${joinedMs} ms, shared ${sharedMs} ms later; broker ${joinCpuMs} ms of processor time; ${total('joins')} joins`,
  )
  const leaver = members.shift()!
  const [moves, joins, leftCpuMs] = [total('moves'), total('joins'), cpuMs()]
  await leaver.stop()
  const againMs = await untilShared(members)
  console.log(
    `  one left: shared again after ${againMs} ms, ${total('moves') - moves} moves, ${total('joins') - joins} joins; broker ${cpuMs() - leftCpuMs} ms`,
  )
  await Promise.all(members.map((member) => member.stop()))
}

const server = await startOttla()
try {
  const admin = await BrokerClient.connect(server.port)
  const topic = { name: TOPIC, numPartitions: partitions, replicationFactor: 1 }
  await admin.send('CreateTopics', 7, {
    topics: [{ ...topic, assignments: [], configs: [] }],
    timeoutMs: 60_000,
    validateOnly: false,
  })
  const { topics } = await admin.send('Metadata', 12, { topics: [{ name: TOPIC }] })
  await admin.send('FindCoordinator', 4, { keyType: 0, coordinatorKeys: ['consumers', 'classics'] })
  const topicId = topics[0]!.topicId!
  const many = <M>(count: string, make: () => M) => Array.from({ length: Number(count) }, make)
  await run(
    'consumer protocol',
    many(values.members, () => new ConsumerMember(server.port, topicId)),
  )
  await run(
    'classic protocol',
    many(values.classic, () => new ClassicMember(server.port)),
  )
} finally {
  await server.stop()
}
