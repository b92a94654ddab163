// The loads that leave something behind in a node, until it refuses more.
import { ok } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { ErrorCode } from '#protocol'
import { buildBatch } from '../../src/records/build.ts'
import type { BrokerClient } from '../../test/broker-client.ts'
import { requestFrame } from '../../test/raw-client.ts'
import { recordBatch } from '../frames.ts'
import { pause } from '../measuring.ts'
import { BATCH, type Loads, range } from './loads.ts'

/** Adds one unit of a kind. Resolves to false if that is refused. */
export type Step = (loads: Loads, client: BrokerClient, index: number) => Promise<unknown>

const REFUSALS: readonly number[] = [
  ErrorCode.GROUP_MAX_SIZE_REACHED,
  ErrorCode.INVALID_COMMIT_OFFSET_SIZE,
  ErrorCode.POLICY_VIOLATION,
]

/** Takes steps on several connections until one is refused. Returns how many were taken before. */
export async function fill(loads: Loads, step: Step, most: number, connections: number) {
  const { node } = loads
  let [begun, taken, refused] = [0, 0, 0]
  const takeSteps = async (client: BrokerClient) => {
    // It goes on for a while, since refusals must not cost memory either.
    while (begun < most && refused < 100 && !node.isAtStop) {
      if (await step(loads, client, begun++)) taken += refused === 0 ? 1 : 0
      else if (refused++ === 0) node.noteRefusal()
    }
  }
  await Promise.all(range(connections).map(() => loads.with(takeSteps))).catch(async (error) => {
    // A release has carried what it took before it died. Its connections close before it has ended.
    await pause(2_000)
    if (!node.hasDied) throw error
  })
  return taken
}

/** Tries new names until this node coordinates one. Resolves to that name, unless it is refused. */
async function withNewName(
  client: BrokerClient,
  keyType: 0 | 1,
  send: (name: string) => Promise<number[]>,
): Promise<string | false> {
  for (;;) {
    const key = `app-${randomUUID()}`
    const codes = await send(key)
    if (codes.some((code) => REFUSALS.includes(code))) return false
    if (codes[0] === 0) return key
    await client.send('FindCoordinator', 2, { key, keyType })
    if (codes[0] !== ErrorCode.NOT_COORDINATOR) await pause(20)
  }
}

async function commit(client: BrokerClient, groupId: string, name: string, count = 12) {
  const partitions = range(count).map((partitionIndex) => ({
    partitionIndex,
    committedOffset: 1,
    committedMetadata: '',
  }))
  const { topics } = await client.send('OffsetCommit', 5, {
    groupId,
    topics: [{ name, partitions }],
  })
  return topics[0]!.partitions.map(({ errorCode }) => errorCode)
}

/** A group with 12 offsets. */
export const group = ({ topic }: Loads, client: BrokerClient) =>
  withNewName(client, 0, (groupId) => commit(client, groupId, topic))

/** Leaves groups behind, after which the first one must still commit. */
export async function leaveGroups(loads: Loads, most: number, connections: number) {
  const first = await loads.with((client) => group(loads, client))
  const count = await fill(loads, group, most, connections)
  const codes =
    first && !loads.node.hasDied
      ? await loads.with((client) => commit(client, first, loads.topic))
      : []
  ok(!codes.some((code) => REFUSALS.includes(code)))
  return count
}

/** A consumer in a group of its own, whose subscription and assignment have about 50 topics. */
export const member: Step = (_, client) =>
  withNewName(client, 0, async (groupId) => {
    const { errorCode, generationId, memberId } = await client.send('JoinGroup', 3, {
      groupId,
      memberId: '',
      sessionTimeoutMs: 1_800_000,
      rebalanceTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(1_000) }],
    })
    if (errorCode !== 0) return [errorCode]
    const assignments = [{ memberId, assignment: Buffer.alloc(2_000) }]
    const synced = await client.send('SyncGroup', 2, {
      groupId,
      generationId,
      memberId,
      assignments,
    })
    return [synced.errorCode]
  })

export const transactionalId: Step = (_, client) =>
  withNewName(client, 1, async (id) => {
    const request = { transactionalId: id, transactionTimeoutMs: 60_000 }
    return [(await client.send('InitProducerId', 1, request)).errorCode]
  })

/** A producer that writes once to each of ten partitions. */
export const producer: Step = (loads, client, producerId) => {
  const header = { producerId, producerEpoch: 0, baseSequence: 0, timestampMs: Date.now() }
  const batch = buildBatch({ records: [{ key: null, value: null }], ...header })
  const partitions = range(10).map((index) => 20 + index)
  return loads.write(client, loads.topic, partitions, batch)
}

export const megabyte: Step = (loads, client, index) =>
  loads.write(client, loads.topic, [index % 8], BATCH)

/** A topic with a record in each partition, and optionally a group that has read them. */
export const topic =
  (partitions: number, hasGroup: boolean): Step =>
  async (loads, client) => {
    const name = `test-${randomUUID()}`
    if (!(await loads.create(client, name, partitions, recordBatch(1, 100)))) return false
    return !hasGroup || withNewName(client, 0, (id) => commit(client, id, name, partitions))
  }

/** A connection that sends one request, and stays open until its node ends. */
export const connection =
  (isTls: boolean): Step =>
  (loads) => {
    const socket = loads.connect(isTls)
    socket.write(requestFrame('ApiVersions', 0, 0, {}))
    const answered = once(socket, 'data').then(() => true)
    return Promise.race([answered, once(socket, 'close').then(() => false)]).catch(() => false)
  }

/** Some of each kind that a node on a disk holds, which take about the same memory. */
export const mixture: Step = async (loads, client, index) => {
  const parts: [Step, number][] = [
    [topic(3, false), 1],
    [group, 10],
    [member, 5],
    [producer, 10],
    [transactionalId, 100],
    [connection(true), 1],
  ]
  for (const [step, count] of parts) {
    const taken = await Promise.all(
      range(count).map((at) => step(loads, client, count * index + at)),
    )
    if (taken.includes(false)) return false
  }
  return true
}
