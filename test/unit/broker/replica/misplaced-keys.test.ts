import { expect, it } from 'vitest'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { partitionOfKey } from '../../../../src/records/key-partition.ts'
import { HOST } from '../../../host.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { eventually, oneBroker, Side, untilSame } from '../../mirror/side.ts'

const CAUSE = /has records in partition \d of t, but belongs in \d.*partitioner=murmur2_random/
const ON = 'config set -t t ottla.key.index=true'
const OFF = 'config set -t t ottla.key.index=false'

const homeOf = (key: string) => partitionOfKey(Buffer.from(key), 0, key.length, 3)
const misplace = (side: Side, key: string) =>
  side.write('t', [`${key}=old`], { partition: (homeOf(key) + 1) % 3 })

async function expectRefused(side: Side, key: string): Promise<void> {
  for (const line of [`get t ${key}`, `produce t -k ${key} -v again --expected-offset -1`]) {
    expect(await side.ottla(line)).toMatchObject({ code: 1, stderr: expect.stringMatching(CAUSE) })
  }
}

it('refuses a misplaced key on every way, and only that key, until its records are gone', async () => {
  const topics = [{ name: 't', partitions: 3 }]
  await using broker = await startBroker({ host: HOST, topics, http: true })
  const side = await Side.at(broker.bootstrapServers)
  await misplace(side, 'ann')
  await broker.produce('t', [{ key: 'bob', value: 'own' }])
  await side.must(ON)
  await expectRefused(side, 'ann')
  await expect(broker.get('t', 'ann')).rejects.toThrow(CAUSE)
  await expect(broker.produce('t', [{ key: 'ann', expectedOffset: -1 }])).rejects.toThrow(CAUSE)
  const read = await fetch(`${broker.httpUrl}/v1/topics/t/keys/ann`)
  expect([read.status, await read.text()]).toEqual([400, expect.stringMatching(CAUSE)])

  expect(await side.must('get t bob')).toBe('own\n')
  expect((await side.ottla('get t cy')).code).toBe(3)
  await side.must('produce t -k cy -v opened --expected-offset -1')
  // Its history would still lack a record.
  await side.must('produce t -k ann -v unconditional')
  await expectRefused(side, 'ann')
  await side.must(`topic trim t --partition ${(homeOf('ann') + 1) % 3}`)
  expect(await side.must('get t ann')).toBe('unconditional\n')
})

it('names the setting for librdkafka when a topic gets its index', async () => {
  const side = await oneBroker()
  const hints = []
  for (const line of ['topic create t -p 3 -c ottla.key.index=true', OFF, ON]) {
    hints.push((await side.ottla(line)).stderr.includes('partitioner=murmur2_random'))
  }
  expect(hints).toEqual([true, false, true])
})

it('notices what was written while the index was off, also after a restart', async () => {
  const side = await oneBroker()
  await side.create('t', 3, { 'ottla.key.index': 'true' })
  expect((await side.ottla('get t ann')).code).toBe(3)
  await side.must(OFF)
  await misplace(side, 'ann')
  await side.must(ON)
  await expectRefused(side, 'ann')
  await side.close()
  await side.start()
  await expectRefused(side, 'ann')
})

it('notices what a mirror brings, and the partitions that it adds', async () => {
  const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
  const moved = [...'abcdef'].find((key) => homeOf(key) !== 0)!
  await source.create('t', 1, { 'ottla.key.index': 'true' })
  await source.write('t', [`${moved}=old`])
  await copy.must(`mirror create m -s ${source.address}`)
  await untilSame(source, copy, 't')
  expect(await copy.must(`get t ${moved}`)).toBe('old\n')
  await source.must(OFF)
  await eventually(() => copy.must('config get -t t')).toContain('false')
  await source.must('topic alter t -p 3')
  await source.must(ON)
  await eventually(async () => (await copy.ottla(`get t ${moved}`)).stderr).toMatch(CAUSE)
})

it('asks the leaders of the other partitions, whoever they are', async () => {
  await using cluster = await startCluster({ host: HOST, topics: [{ name: 't', partitions: 3 }] })
  const side = await Side.at(cluster.bootstrapServers)
  await misplace(side, 'ann')
  await side.must(ON)
  await expectRefused(side, 'ann')
  await cluster.moveLeader('t', (homeOf('ann') + 1) % 3)
  await expectRefused(side, 'ann')
  await cluster.moveLeader('t', homeOf('ann'))
  await expectRefused(side, 'ann')
  await cluster.produce('t', [{ key: 'bob', value: 1, expectedOffset: -1 }])
})

it('goes on without a partition only if it is known to have no misplaced key', async () => {
  const configs = { 'ottla.key.index': true }
  const topics = ['known', 't'].map((name) => ({
    name,
    partitions: 3,
    replicationFactor: 1,
    configs,
  }))
  await using cluster = await startCluster({ host: HOST, topics })
  const side = await Side.at(cluster.bootstrapServers)
  await cluster.produce('known', [{ key: 'ann', value: 1, expectedOffset: -1 }])
  const { topics: described } = await side.client.metadata(['known', 't'])
  const needed = described.map(
    ({ partitions }) => partitions.find((each) => each.partitionIndex === homeOf('ann'))?.leaderId,
  )
  const away = cluster.nodes.find(({ id }) => !needed.includes(id))!
  await away.stop()
  expect((await cluster.get('known', 'ann'))?.json()).toBe(1)
  const line = ['get', 't', 'ann', '-X', 'default.api.timeout.ms=3000']
  const { code, stderr } = await tool([...line, '-b', cluster.bootstrapServers])
  expect([code, stderr]).toEqual([1, expect.stringMatching(/may have records in t-\d, whose/)])
  await away.start()
  expect(await cluster.get('t', 'ann')).toBeUndefined()
})
