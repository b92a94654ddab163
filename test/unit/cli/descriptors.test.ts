import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { batchOf } from '../broker/log/harness.ts'
import { WireProducer } from '../checked-topics.ts'
import { built, OttlaProcess } from './process.ts'

const LIMITED = ['sh', '-c', 'ulimit -n 128 && exec "$@"', 'sh']
const PARTITIONS = Array.from({ length: 150 }, (_, index) => index)
const onLinux = it.runIf(process.platform === 'linux')
const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-descriptors-'))
afterAll(() => fs.rmSync(scratch, { recursive: true }))

async function serve(words: readonly string[], variables = {}) {
  const node = new OttlaProcess(['serve', '-p', '0', ...words], scratch, variables, built, LIMITED)
  const stop = (signal: NodeJS.Signals) => {
    node.process.kill(signal)
    return node.end()
  }
  onTestFinished(async () => void (await stop('SIGKILL')))
  const [host, port] = (await node.ready()).addresses.join().split(':')
  const { client } = await WireProducer.connect(Number(port), host)
  return { node, stop, client }
}

onLinux(
  'a node writes, sends, recovers and stops with more partitions than descriptors',
  async () => {
    // Batches of this size are sent from their files.
    const records = batchOf(['x'.repeat(40_000)])
    for (const [round, signal] of (['SIGKILL', 'SIGTERM'] as const).entries()) {
      const { stop, client } = await serve(['--data-dir=wide', `--topic=wide:${PARTITIONS.length}`])
      const topicData = [
        { name: 'wide', partitionData: PARTITIONS.map((index) => ({ index, records })) },
      ]
      await client.send('Produce', 7, { acks: -1, timeoutMs: 30_000, topicData })
      const partitions = PARTITIONS.map((partition) => ({
        partition,
        fetchOffset: 0,
        partitionMaxBytes: 2 ** 20,
      }))
      const { responses } = await client.send('Fetch', 11, {
        maxWaitMs: 0,
        minBytes: 0,
        topics: [{ topic: 'wide', partitions }],
      })
      const sizes = responses[0]?.partitions.map((each) => Buffer.concat(each.records ?? []).length)
      expect(sizes).toEqual(PARTITIONS.map(() => (round + 1) * records.length))
      expect((await stop(signal)).stdout).not.toContain('EMFILE')
    }
    // A clean stop leaves the first marker if it keeps the write-ahead log, and else the second.
    const files = fs.readdirSync(path.join(scratch, 'wide'))
    expect(files.join()).toMatch(/\.ottla-stopped|\.kafka_cleanshutdown/)
  },
)

onLinux('a node without a free descriptor runs its timers, and loads code', async () => {
  const NODE_OPTIONS = `--require "${path.join(import.meta.dirname, 'shortage.cjs')}"`
  const { node, stop, client } = await serve(['--memory'], { NODE_OPTIONS })
  await client.send('FindCoordinator', 1, { key: 'group' })
  node.process.kill('SIGUSR2')
  await node.prints(/a minute without descriptors/)
  const { errorCode } = await client.send('ConsumerGroupHeartbeat', 1, {
    groupId: 'group',
    memberId: 'member',
    memberEpoch: 0,
    rebalanceTimeoutMs: 30_000,
    subscribedTopicRegex: 'the first pattern loads a library',
    topicPartitions: [],
  })
  expect(errorCode).toBe(ErrorCode.NONE)
  expect(await stop('SIGTERM')).toMatchObject({ code: 0, stderr: '' })
})
