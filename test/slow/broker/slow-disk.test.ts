import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, inject, it, onTestFinished, vi } from 'vitest'
import { ErrorCode, errorName } from '#protocol'
import { buildBatch } from '../../../src/records/build.ts'
import { BrokerClient } from '../../broker-client.ts'
import { produce, ThreeProcesses } from '../../cluster/processes.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { append, patiently, readAll } from '../damage/disk-reading.ts'

const PRELOAD = fileURLToPath(new URL('../../slow-disk.cjs', import.meta.url))
/** More than the process has threads for files. */
const UNUSED = Array.from({ length: 12 }, (_, index) => `unused-${index}`)

async function startNode(...settings: string[]) {
  const folder = mkdtempSync(join(inject('sharedFolder'), 'slow-disk-'))
  const marker = join(folder, 'hang')
  const sets = ['group.initial.rebalance.delay.ms=0', 'log.segment.bytes=1048576', ...settings]
  const node = new OttlaProcess(
    ['serve', '--port', '0', ...sets.flatMap((setting) => ['--set', setting])],
    folder,
    { NODE_OPTIONS: `--require "${PRELOAD}"`, OTTLA_TEST_HANG: marker },
  )
  onTestFinished(() => void node.process.kill('SIGKILL'))
  const port = Number((await node.ready()).addresses[0]!.split(':').at(-1))
  const connect = async () => {
    const client = await BrokerClient.connect(port)
    onTestFinished(() => client.close())
    return client
  }
  const client = await connect()
  const names = ['read', 'written', 'small', 'rolling', ...UNUSED]
  const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }))
  await client.send('CreateTopics', 5, {
    topics: topics.map((topic) => ({ ...topic, assignments: [], configs: [] })),
    timeoutMs: 30_000,
  })
  for (const name of ['written', 'small']) await append(client, name, 'k', 'first')
  await append(client, 'rolling', 'k', 'x'.repeat(600_000))
  const heartbeat = await joinGroup(client)
  for (let count = 0; count < 45; count++) await append(client, 'read', 'k', 'cached')
  return {
    client,
    prints: (pattern: RegExp) => node.prints(pattern),
    stop: () => node.process.kill('SIGTERM'),
    hang: (what: 'syncs' | 'writes') => writeFileSync(marker, what),
    recover: () => rmSync(marker),
    hungCalls: () => readFileSync(`${marker}.calls`, 'utf8').split('\n').slice(0, -1),
    /** On a connection of its own, and without retries. Resolves to the error code. */
    async produce(name: string, value = 'late') {
      const batch = { records: [{ key: null, value: Buffer.from(value) }], timestampMs: Date.now() }
      const topicData = [{ name, partitionData: [{ index: 0, records: buildBatch(batch) }] }]
      const request = { acks: -1, timeoutMs: 60_000, topicData }
      const { responses } = await (await connect()).send('Produce', 9, request)
      return responses[0]!.partitionResponses[0]!.errorCode
    },
    async expectAnswers() {
      const other = await connect()
      const { topics } = await other.send('Metadata', 9, { topics: [{ name: 'read' }] })
      expect(topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.NONE)
      expect((await heartbeat()).errorCode).toBe(ErrorCode.NONE)
      expect((await readAll(other, 'read', false)).records).toHaveLength(45)
    },
    /** The broker's own timer ends this fetch, so the disk has hung for that long by its clock. */
    async fetchNothing() {
      const partitions = [{ partition: 0, fetchOffset: 45, partitionMaxBytes: 1 }]
      const topics = [{ topic: 'read', partitions }]
      await client.send('Fetch', 4, { maxWaitMs: 300, minBytes: 1, maxBytes: 1, topics })
    },
  }
}

/** Resolves to a function that sends a heartbeat. */
async function joinGroup(client: BrokerClient) {
  const member = { groupId: 'g', memberId: '', generationId: 0 }
  await patiently('the group', async () => {
    await client.send('FindCoordinator', 1, { key: 'g', keyType: 0 })
    const { errorCode, memberId, generationId } = await client.send('JoinGroup', 3, {
      ...{ groupId: 'g', memberId: '', protocolType: 'test' },
      ...{ sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 },
      protocols: [{ name: 'v0', metadata: Buffer.alloc(0) }],
    })
    Object.assign(member, { memberId, generationId })
    return errorCode === ErrorCode.NONE ? 0 : errorName(errorCode)
  })
  await client.send('SyncGroup', 2, { ...member, assignments: [] })
  return () => client.send('Heartbeat', 2, member)
}

describe.skipIf(process.platform === 'win32')('a process whose disk hangs', () => {
  it.each(['syncs', 'writes'] as const)('in %s holds up only its producers', async (what) => {
    const node = await startNode()
    // Large appends to these are synced in their segments, while the others get their first files.
    for (const name of UNUSED.slice(6)) await node.produce(name)
    node.hang('syncs')
    const waiting = [node.produce('written')]
    await expect.poll(node.hungCalls).not.toEqual([])
    await node.fetchNothing()
    node.hang(what)
    waiting.push(node.produce('small'), node.produce('rolling', 'x'.repeat(600_000)))
    waiting.push(...UNUSED.map((name) => node.produce(name, 'x'.repeat(300_000))))
    await expect.poll(() => node.hungCalls().length).toBeGreaterThan(3)
    await node.fetchNothing()

    await node.expectAnswers()
    expect(await Promise.race([...waiting, 'no acknowledgement'])).toBe('no acknowledgement')

    node.recover()
    expect(new Set(await Promise.all(waiting))).toEqual(new Set([ErrorCode.NONE]))
    for (const name of ['written', 'small', 'rolling']) {
      expect((await readAll(node.client, name, false)).records).toHaveLength(2)
    }
  })

  it('says so although no record waits, and goes on answering', async () => {
    const node = await startNode()
    const described = async () =>
      (await node.client.send('DescribeLogDirs', 4, { topics: null })).results[0]!
    // The group's topic gets its folders in the background, with synchronous calls.
    const offsets = async () => (await described()).topics.find(({ name }) => name.startsWith('__'))
    await expect.poll(async () => (await offsets())?.partitions.length).toBe(50)

    node.hang('writes')
    await node.prints(/the disk hangs/)
    await node.expectAnswers()
    expect((await described()).usableBytes).toBeGreaterThan(0)
    expect(node.hungCalls().filter((call) => call === 'rmdir')).toHaveLength(1)

    node.recover()
    await node.prints(/the disk no longer hangs/)
  })

  it('says what its stop waits for', async () => {
    const node = await startNode()
    node.hang('syncs')
    node.stop()
    await node.prints(/closing the metadata log.*still stopping/)
    node.recover()
    await node.prints(/"stopped"/)
  })

  it('hands its partitions to the other nodes, and returns', { timeout: 120_000 }, async () => {
    // Each node has its own working directory, and so its own marker.
    vi.stubEnv('NODE_OPTIONS', `--require "${PRELOAD}"`).stubEnv('OTTLA_TEST_HANG', 'hang')
    const three = await ThreeProcesses.start().finally(() => vi.unstubAllEnvs())
    onTestFinished(() => three.dispose())
    const { leaderId } = await three.quorum()
    const victim = three.nodes.find(({ id }) => id === leaderId)!
    const marker = join(three.cluster.folder, `node-${victim.id}`, 'hang')

    writeFileSync(marker, 'syncs')
    expect(await produce(victim, victim.topic, 'unsure')).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await three.replaced(victim, 'meanwhile')

    rmSync(marker)
    await three.whole()
    const { records } = await readAll(victim.client, victim.topic, false, () => three.whole())
    expect(records.map(({ value }) => String(value))).toContain('meanwhile')
  })

  it('in many syncs keeps a thread for writes that need none', async () => {
    const node = await startNode('ottla.flush.policy=os', 'ottla.log.wal.max.bytes=0')
    node.hang('syncs')
    // Without a write-ahead log, the first record of each partition waits for a sync of its own.
    const waiting = UNUSED.map((name) => node.produce(name))
    await expect.poll(() => node.hungCalls().length).toBeGreaterThan(3)
    await node.fetchNothing()

    expect(await node.produce('rolling', 'x'.repeat(600_000))).toBe(ErrorCode.NONE)
    await node.expectAnswers()

    node.recover()
    expect(new Set(await Promise.all(waiting))).toEqual(new Set([ErrorCode.NONE]))
  })
})
