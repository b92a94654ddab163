import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../../../src/embed/index.ts'
import { ANYBODY } from '../../../../../src/http/listener-security.ts'
import { Operation, ResourceType } from '../../../../../src/security/acls/acl.ts'
import { user as userPrincipal } from '../../../../../src/security/principal.ts'
import type { Caller } from '../../../../../src/services/connect/runtime/connectors.ts'
import { describeConnector } from '../../../../../src/services/connect/runtime/description.ts'
import { withRecord } from '../../../../../src/services/notices/shown-record.ts'
import { connectNode } from '../../../../slow/connect-runtime/node.ts'

const SINK = { 'connector.class': 'Lines', topics: 'orders' }
const SOURCE = { 'connector.class': 'Numbers', password: 'swordfish' }

function as(name: string, may: Caller['user']['may']): Caller {
  return { user: { ...ANYBODY, principal: { type: 'User', name }, may }, address: '127.0.0.1' }
}

const admin = as('admin', () => true)
const ann = as('ann', (_operation, _type, name) => !name.includes('secret'))
const guest = as('guest', (_, type) => type !== ResourceType.CLUSTER)
const auditor = as('auditor', (operation) => operation === Operation.DESCRIBE_CONFIGS)

describe('connectors that are stopped', () => {
  let broker: EmbeddedBroker
  let node: Awaited<ReturnType<typeof connectNode>>

  beforeAll(async () => {
    broker = await startBroker({ console: true, http: true, topics: ['orders'] })
    const settings = { 'ottla.connect.max.connectors': '4' }
    node = await connectNode({
      servers: broker.bootstrapServers,
      script: 'none',
      user: ANYBODY,
      others: [admin.user, ann.user],
      settings,
    })
    await node.connectors.create(ann, 'a/b c', SOURCE, 'STOPPED')
  })
  afterAll(() => node.close().finally(() => broker.close()))

  it('need the rights of their owner, a name of their own, and room', async () => {
    const create = (name: string, config = SINK) =>
      node.connectors.create(ann, name, config, 'PAUSED')
    await expect(create('x', { ...SINK, topics: 'secret' })).rejects.toThrow(
      'read the topic secret',
    )
    await expect(create('secret')).rejects.toThrow('may not read in the group connect-secret')
    await expect(create('a\nb')).rejects.toMatchObject({ status: 400 })
    await expect(create('a/b c')).rejects.toMatchObject({ status: 409 })
    expect(await create('second')).toMatchObject({ state: 'PAUSED', tasks: [{ state: 'PAUSED' }] })
    for (const name of ['third', 'fourth']) await create(name)
    await expect(create('fifth')).rejects.toMatchObject({ status: 429 })
    for (const name of ['second', 'third', 'fourth']) await node.connectors.delete(ann, name)
  })

  it('are created, changed and validated only with a right on the cluster', async () => {
    const { connectors } = node
    const refusal = 'needs ALTER_CONFIGS on the cluster'
    await expect(connectors.create(guest, 'hers', SINK)).rejects.toThrow(refusal)
    await expect(connectors.put(guest, 'hers', SINK)).rejects.toThrow(refusal)
    expect(() => connectors.validate(guest, SINK)).toThrow(refusal)
    const owner = as('ann', guest.user.may)
    await expect(connectors.patch(owner, 'a/b c', { count: '1' })).rejects.toThrow(refusal)
  })

  it('keep their owner until they are adopted', async () => {
    const { connectors } = node
    await connectors.create(ann, 'taken', SINK, 'PAUSED')
    const patch = (topics: string) => connectors.patch(admin, 'taken', { topics })
    expect(await patch('more')).toMatchObject({ owner: 'User:ann', editors: ['User:admin'] })
    await expect(patch('secret')).rejects.toThrow(/User:ann may not read .* adopts it/)
    const adopted = await connectors.adopt(admin, 'taken')
    expect(adopted).toMatchObject({ owner: 'User:admin', editors: [], state: 'PAUSED' })
    await patch('secret')
    await expect(connectors.adopt(ann, 'taken')).rejects.toThrow('may not read the topic secret')
    await connectors.delete(admin, 'taken')
  })

  it('can be put twice at once, and move to the kind of worker that puts them', async () => {
    const worker = await connectNode({ servers: broker.bootstrapServers, script: 'none' })
    onTestFinished(() => worker.close())
    const put = ({ connectors }: typeof node, count: string) =>
      connectors.put(admin, 'twice', { count, ...SOURCE })
    const both = await Promise.all([put(node, '1'), put(node, '2')])
    expect(both.map(({ isNew }) => isNew).sort()).toEqual([false, true])
    await node.connectors.stop(admin, 'twice')
    expect((await put(node, '1')).connector.owner).toBe('User:admin')
    expect((await put(worker, '1')).connector.owner).toBeNull()
  })

  it('show their passwords to no mere viewer, and on no HTTP port', async () => {
    expect(JSON.stringify(await node.connectors.list(auditor))).toMatch(/^(?!.*swordfish).*a\/b c/)
    await expect(node.connectors.offsets(auditor, 'a/b c')).rejects.toMatchObject({ status: 403 })
    const post = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"value":1}',
    }
    const statuses = async (topic: string) => [
      (await fetch(`${broker.consoleUrl}/api/topics/${topic}/records`)).status,
      (await fetch(`${broker.httpUrl}/v1/topics/${topic}/records`, post)).status,
    ]
    expect([await statuses('orders'), await statuses('_ottla_connectors')]).toEqual([
      [200, 200],
      [403, 403],
    ])
  })

  it('show their errors, which may quote records, to no mere viewer', () => {
    const job = {
      ...{
        name: 'n',
        state: 'failed',
        node: 1,
        pid: null,
        restarts: 0,
        createdAt: 0,
      },
      ...{ owner: null, editors: [], creator: null },
      ...{ reads: [], writes: [], progress: {}, definition: {} },
      lastError: { message: 'a salary of 100', time: 0 },
    } as const
    expect(JSON.stringify(describeConnector(job, true))).toContain('salary')
    expect(JSON.stringify(describeConnector(job, false))).not.toContain('salary')

    const lastError = { message: withRecord('it is bad', 'a salary'), time: 0 }
    const seenBy = (name: string) =>
      JSON.stringify(
        describeConnector({ ...job, owner: 'User:ann', lastError }, true, {
          principal: userPrincipal(name),
        }),
      )
    expect(seenBy('ann')).toContain('salary')
    expect(seenBy('ops')).toContain('it is bad')
    expect(seenBy('ops')).not.toContain('salary')
  })

  it('refuse offsets that make no sense', async () => {
    await node.connectors.create(admin, 'odd', SINK, 'STOPPED')
    const alter = (kafka_partition: number | string, kafka_offset: number | string) =>
      node.connectors.alterOffsets(admin, 'odd', [
        { partition: { kafka_topic: 'orders', kafka_partition }, offset: { kafka_offset } },
      ])
    await expect(alter(1, 0)).rejects.toThrow('has no partition 1')
    await expect(alter(0, -1)).rejects.toThrow('kafka_offset, a whole number')
    await alter('0', '7')
    const partition = { kafka_topic: 'orders', kafka_partition: 0 }
    expect(await node.connectors.offsets(admin, 'odd')).toEqual([
      { partition, offset: { kafka_offset: 7 } },
    ])
    await node.connectors.alterOffsets(admin, 'odd', [{ partition, offset: null }])
    expect(await node.connectors.offsets(admin, 'odd')).toEqual([])
  })

  it('read their stored form, and refuse that of a later release', async () => {
    const { connectors } = node
    const definition = { config: SOURCE, type: 'source', isPaused: false, topicsVersion: 't' }
    const job = {
      ...{ version: 1, id: 'a1', name: 'old', wanted: 'stopped', generation: 1, creator: null },
      ...{ createdAt: 1, changedAt: 1, reads: [], writes: [], groups: [], commits: [], definition },
    }
    await broker.produce('_ottla_connectors', [{ key: 'job/a1/old', value: JSON.stringify(job) }])
    const store = (key: string, value: string) =>
      broker.produce('_ottla_connect_offsets', [{ key, value }])
    await store('["old","offset",{"a":1}]', '{"version":1,"value":{"lsn":5}}')
    await store('["old","topic",{"topic":"t1"}]', '{"version":1,"value":{"topicsVersion":"t"}}')
    await store('["older","offset",{"a":1}]', '{"version":1,"value":{"lsn":6}}')
    expect(await connectors.offsets(admin, 'old')).toEqual([
      { partition: { a: 1 }, offset: { lsn: 5 } },
    ])
    expect(await connectors.topics(admin, 'old')).toEqual(['t1'])
    await store('["old","offset",{"a":1}]', '{"version":2}')
    await expect(connectors.offsets(admin, 'old')).rejects.toThrow(
      'version 2, from a later release',
    )
  })

  it('have loggers that inherit from their packages', () => {
    const { connectors } = node
    expect(connectors.setLogLevel(admin, 'test', 'debug')).toEqual([
      'test',
      'test.Lines',
      'test.Numbers',
    ])
    expect(connectors.loggers()).toMatchObject({
      root: { level: 'INFO' },
      'test.Lines': { level: 'DEBUG' },
    })
    expect(() => connectors.setLogLevel(guest, 'root', 'OFF')).toThrow('ALTER_CONFIGS')
  })
})
