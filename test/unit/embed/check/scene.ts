import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished } from 'vitest'
import type { ApiName, RequestDrafts, Responses } from '#protocol'
import { readAssignment } from '../../../../src/broker/group/consumer/embedded-protocol.ts'
import type { EmbeddedKafka, StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import type { Finding } from '../../../../src/embed/contract/findings.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { HOST } from '../../../host.ts'
import { RawClient, requestFrame, responseIn } from '../../../raw-client.ts'

/** Starts a broker with the check and the topic `orders`, until the end of the test. */
export async function checked(options: StartBrokerOptions = {}) {
  const topics = [{ name: 'orders', partitions: 3 }]
  const broker = await startBroker({ host: HOST, check: true, topics, ...options })
  onTestFinished(async () => {
    await broker.findings()
    await broker.close()
  })
  return broker
}

export function kafkajs({ brokers }: EmbeddedKafka, clientId = 'app'): Kafka {
  return new Kafka({
    brokers,
    clientId,
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 5 },
  })
}

/** Returns each fault as its kind, client, group and topic. */
export async function faultsOf(kafka: EmbeddedKafka): Promise<string[]> {
  return summariesOf(kafka, ({ severity }) => severity === 'fault')
}

/** Returns the advice of one kind, in the form of `faultsOf`. */
export async function adviceOf(kafka: EmbeddedKafka, wanted: string): Promise<string[]> {
  return summariesOf(kafka, ({ severity, kind }) => severity === 'advice' && kind === wanted)
}

async function summariesOf(kafka: EmbeddedKafka, isWanted: (finding: Finding) => boolean) {
  return (await kafka.findings())
    .filter(isWanted)
    .map(({ kind, clientId, group, topic }) =>
      [kind, clientId, group, topic].filter(Boolean).join(' '),
    )
}

/** Returns an assignment of the first partition of each topic. */
function assignmentOf(topics: readonly string[]): Buffer {
  const parts = topics.flatMap((name) => [
    0,
    name.length,
    ...Buffer.from(name),
    ...[0, 0, 0, 1, 0, 0, 0, 0],
  ])
  return Buffer.from([0, 0, 0, 0, 0, topics.length, ...parts, 0, 0, 0, 0])
}

/** A consumer of `orders` that sends exactly the requests that a test asks for. */
export class Consumer {
  readonly #raw: RawClient
  readonly #clientId: string
  member = { groupId: 'billing', memberId: '', generationId: -1 }
  /** The topics in its latest assignment. */
  assigned: string[] = []

  static async of({ port }: { readonly port: number }, clientId = 'app'): Promise<Consumer> {
    return new Consumer(await RawClient.connect(port, HOST), clientId)
  }

  constructor(raw: RawClient, clientId: string) {
    this.#raw = raw
    this.#clientId = clientId
    onTestFinished(() => raw.destroy())
  }

  async send<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    const index = this.#raw.frames.length
    this.#raw.send(requestFrame(name, version, index, request, this.#clientId))
    await this.#raw.responses(index + 1)
    return responseIn(name, version, this.#raw.frames[index]!)
  }

  async join({
    topics = ['orders'],
    protocol = 'range',
    sessionTimeoutMs = 30_000,
    pollMs = 30_000,
    /** The topics that it gives to itself and to each other member, if it is the leader. */
    gives = { own: [] as string[], others: [] as string[] },
    /** The topics whose first partition it claims to have. */
    owned = undefined as string[] | undefined,
  } = {}) {
    const { groupId } = this.member
    await this.send('FindCoordinator', 1, { key: groupId, keyType: 0 })
    const names = topics.flatMap((name) => [0, name.length, ...Buffer.from(name)])
    const claims = owned ? assignmentOf(owned).subarray(2, -4) : []
    const version = owned ? 1 : 0
    const metadata = Buffer.from([
      0,
      version,
      0,
      0,
      0,
      topics.length,
      ...names,
      0,
      0,
      0,
      0,
      ...claims,
    ])
    const { errorCode, memberId, generationId, members } = await this.send('JoinGroup', 3, {
      ...{ groupId, memberId: this.member.memberId, protocolType: 'consumer' },
      ...{
        sessionTimeoutMs,
        rebalanceTimeoutMs: pollMs,
        protocols: [{ name: protocol, metadata }],
      },
    })
    expect(errorCode).toBe(0)
    this.member = { groupId, memberId, generationId }
    const assignments = members.map((each) => ({
      memberId: each.memberId,
      assignment: assignmentOf(each.memberId === memberId ? gives.own : gives.others),
    }))
    const { assignment } = await this.send('SyncGroup', 2, { ...this.member, assignments })
    this.assigned = readAssignment(assignment)?.assignedPartitions.map(({ topic }) => topic) ?? []
    return this
  }

  async heartbeat(): Promise<number> {
    return (await this.send('Heartbeat', 2, this.member)).errorCode
  }

  async leave(reason: string | null = null): Promise<void> {
    const { groupId, memberId } = this.member
    await this.send('LeaveGroup', 5, { groupId, members: [{ memberId, reason }] })
    this.member = { groupId, memberId: '', generationId: -1 }
  }

  async fetch(
    fetchOffset: number,
    { partition = 0, isolationLevel = 0, maxBytes = 1e6, topic = 'orders' } = {},
  ) {
    const topics = [
      { topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: maxBytes }] },
    ]
    await this.send('Fetch', 11, { maxWaitMs: 0, minBytes: 0, isolationLevel, topics })
  }

  async commit(offsets: readonly number[], partitionIndex = 0): Promise<void> {
    const { generationId: generationIdOrMemberEpoch, ...member } = this.member
    await this.send('FindCoordinator', 1, { key: member.groupId, keyType: 0 })
    for (const committedOffset of offsets) {
      const topics = [
        {
          name: 'orders',
          partitions: [{ partitionIndex, committedOffset, committedMetadata: '' }],
        },
      ]
      const response = await this.send('OffsetCommit', 7, {
        generationIdOrMemberEpoch,
        topics,
        ...member,
      })
      expect(response.topics[0]?.partitions[0]?.errorCode).toBe(0)
    }
  }
}
