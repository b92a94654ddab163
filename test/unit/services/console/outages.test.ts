import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import { type EmbeddedCluster, startCluster } from '../../../../src/embed/index.ts'
import { startStandalone } from '../../../../src/launch/service-host.ts'
import { type AlertData, GAPS_HEADER } from '../../../../src/services/console/data.ts'
import { routes } from '../../../../src/services/console/http-api.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { visitorOf } from './visitor.ts'

const PATIENT = { timeout: 60_000 }
/** These views need every partition of a topic, and say which one is missing. */
const NEED_ALL = [
  ...['export', 'export-size', 'analysis', 'rate', 'redrive', 'trim'].map(
    (view) => `topics/x/${view}`,
  ),
  'groups/x/reset',
]

let cluster: EmbeddedCluster
let web: ReturnType<typeof visitorOf>

/** A topic, a group and a subject are named x. Partition i is only on node i. */
beforeAll(async () => {
  cluster = await startCluster({
    ...{ console: true, schemaRegistry: true, connect: true },
    ...{ http: true, mqtt: true, kinesis: true, pubsub: true },
    properties: {
      'ottla.console.write': true,
      'offsets.topic.num.partitions': 1,
      'auto.leader.rebalance.enable': false,
    },
  })
  web = visitorOf(`${cluster.nodes[0]?.consoleUrl}`)
  const create = (topic: string, replicas: string, config: string) =>
    tool([
      ...['kafka-topics', '--bootstrap-server', cluster.bootstrapServers, '--create'],
      ...['--topic', topic, '--replica-assignment', replicas, '--config', config],
    ])
  await create('x', '0,1,2', 'min.insync.replicas=1')
  await create('typed', '0', 'min.insync.replicas=1')
  await create('strict', '0:1:2', 'min.insync.replicas=3')
  const positions = [0, 1, 2].map((partition) => ({ topic: 'x', partition, offset: 0 }))
  await cluster.produce(
    'x',
    positions.map(({ partition }) => ({ partition, value: 'needle' })),
  )
  await cluster.produce('typed', [{ value: Buffer.from('000000000902', 'hex') }])
  const client = await clusterClient(cluster.bootstrapServers, { timeoutMs: 30_000 })
  await commitOffsets(client, { groupId: 'x' }, positions).finally(() => client.close())
  expect(await web.post('schemas', { name: 'x', schema: '"int"' })).toMatchObject({ isNew: true })
  for (const topic of ['_schemas', '__consumer_offsets']) await cluster.moveLeader(topic, 0, 1)
}, 120_000)

afterAll(() => cluster.close())

/** Opens every view, and returns those that fail. None may sit out the retries of its client. */
async function failingViews(): Promise<string[]> {
  const parameters: Record<string, string> = { ':name': 'x', ':version': '1' }
  const opening = routes
    .filter(([method]) => method === 'GET')
    .map(async ([, route]) => {
      const path = route.slice('/api/'.length).replace(/:\w+/g, (name) => parameters[name] ?? '0')
      const response = await web.open(`${path}?to=latest&key=1`)
      const text = await response.text()
      if (response.status < 500) return []
      // An exhausted client would report its own error, such as ECONNREFUSED.
      expect(`${path} ${text}`).toMatch(/no leader that answers|no answer has come within/)
      return path
    })
  return (await Promise.all(opening)).flat()
}

async function alerts(): Promise<string[]> {
  const { alerts: all } = await web.get('overview')
  return all.map(({ subject, text }: AlertData) => `${subject} ${text}`)
}

async function expectMarked(up: readonly number[], down: readonly number[]): Promise<void> {
  const paths = [
    'cluster',
    'topics/x',
    'topic-sizes?topic=x&topic=typed',
    'topics/x/records?search=needle',
  ]
  const [{ brokers, unavailable }, topic, sizes, search] = await Promise.all(paths.map(web.get))
  expect(brokers).toMatchObject(up.map((id) => ({ id, bytes: expect.any(Number) })))
  expect(unavailable).toMatchObject(
    down.map((id) => ({ id, address: cluster.nodes[id]?.bootstrapServers, isController: false })),
  )
  for (const id of up)
    expect(topic.partitions[id]).toMatchObject({ endOffset: 1, bytes: expect.any(Number) })
  for (const id of down)
    expect(Object.keys(topic.partitions[id])).toEqual(['partition', 'leader', 'replicas', 'inSync'])
  expect(sizes).toEqual([{ name: 'x' }, { name: 'typed', records: 1, bytes: expect.any(Number) }])
  expect(search.records).toHaveLength(up.length)
  expect(search.gaps).toEqual([expect.stringContaining(` ${down.join(', ')} of x `)])
}

it('shows a dead node, a partition without a leader, and one below its minimum', async () => {
  expect(await failingViews()).toEqual([])
  await cluster.nodes[2]?.kill()
  await expect.poll(async () => (await web.get('topics/x')).partitions[2].leader, PATIENT).toBe(-1)
  expect(await failingViews()).toEqual(NEED_ALL)
  await expectMarked([0, 1], [2])
  expect(await alerts()).toEqual(
    expect.arrayContaining([
      'Broker 2 is not available',
      'The topic x has a partition without a leader',
      'The topic strict has a partition below min.insync.replicas, so acks=all fails',
    ]),
  )
  const { lag, partitions } = await web.get('groups/x')
  expect([lag, partitions[1].lag, partitions[2].lag]).toEqual([undefined, 1, undefined])
}, 120_000)

it('shows what is left without a quorum, when the metadata still names a dead node', async () => {
  await cluster.nodes[1]?.kill()
  await expect
    .poll(alerts, PATIENT)
    .toContainEqual(expect.stringContaining('no contact with a quorum'))
  const ofNode1 = ['groups/x', 'schemas', 'schemas/x']
  // A version that was read a moment ago is still cached.
  const failing = (await failingViews()).filter((path) => !path.startsWith('schemas/x/1'))
  expect(failing.sort()).toEqual([...NEED_ALL, ...ofNode1, 'topics/x/settings'].sort())
  await expectMarked([0], [1, 2])
  const groups = await web.open('groups')
  expect(decodeURIComponent(`${groups.headers.get(GAPS_HEADER)}`)).toMatch(/missing: .*broker 1 /)
  const { records, gaps } = await web.get('topics/typed/records')
  expect([records.length, gaps]).toEqual([1, [expect.stringMatching(/^Schemas were not applied/)]])
  await expect.poll(() => web.get('traffic'), PATIENT).toMatchObject({ isWhole: false, groups: [] })
  expect((await web.get('traffic')).lag.at(-1).value).toBeGreaterThan(0)
}, 120_000)

it('finds out without a node that the quorum is gone', async () => {
  const client = await clusterClient(cluster.bootstrapServers)
  const options = { host: '127.0.0.1', port: 0, client: client.settings, settings: [] }
  const alone = await startStandalone('console', {
    ...options,
    failed: (error) => expect.fail(String(error)),
  })
  onTestFinished(() => alone.close())
  expect(await visitorOf(`${alone.urls.console}`).get('cluster')).toMatchObject({
    problem: 'no quorum of controllers answers',
    brokers: [{ id: 0, isController: false }],
    unavailable: [{ id: 1 }, { id: 2 }],
  })
})
