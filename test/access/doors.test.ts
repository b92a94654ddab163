import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { commitOffsets } from '../../src/client/committed-offsets.ts'
import { listOffsets, OffsetTime } from '../../src/client/offsets.ts'
import { alterScramUser } from '../../src/client/users.ts'
import { batchOf } from '../hostile/batches.ts'
import { CALLERS, type Caller, OF_DEVICES, PRIVATE, passwordOf, SECRET } from './callers.ts'
import type { Answer, Door, Row, Target, Visit } from './door.ts'
import { amqp, amqpOverWebSocket } from './doors/amqp.ts'
import { httpGateway } from './doors/http-gateway.ts'
import { eventHubs, kafka } from './doors/kafka.ts'
import { kinesis } from './doors/kinesis.ts'
import { iotHub, mqtt, mqttOverWebSocket } from './doors/mqtt.ts'
import { admin, metrics } from './doors/probes.ts'
import { pubsubGrpc, pubsubRest } from './doors/pubsub.ts'
import { connect, registry, sql, webConsole } from './doors/services.ts'
import { type SecuredNode, startSecuredNode } from './node.ts'

/** The admin port is the last, since its super user deletes everything. */
const DOORS: readonly Door[] = [
  ...[kafka, eventHubs, registry, sql, connect, webConsole, httpGateway, kinesis],
  ...[pubsubGrpc, pubsubRest, mqtt, mqttOverWebSocket, iotHub, amqp, amqpOverWebSocket],
  ...[metrics, admin],
]
const SUPER_USER = CALLERS.at(-1)!
const MECHANISM = 'SCRAM-SHA-256'

let node: SecuredNode
beforeAll(async () => {
  node = await startSecuredNode(DOORS.map(({ name }) => `${OF_DEVICES}-${name}`))
})
afterAll(() => node?.close())

it('every HTTP port is tried', () => {
  const tried = new Set(DOORS.flatMap(({ api }) => api ?? []))
  expect(tried).toEqual(new Set(node.httpPorts.map(({ api }) => api)))
})

describe.each(DOORS)('$name', (door) => {
  const targets = new Map<string, Target>()
  const callers = CALLERS.filter(
    ({ browser, aim, user }) =>
      !door.without?.includes(user ?? '') &&
      (browser === undefined || door.api !== undefined) &&
      (door.namesAnyTopic || !aim.startsWith('_ottla_')),
  )

  it('has an expected answer for each operation, and no other', () => {
    const expected = new Set(door.rows.map(({ operation }) => operation.replace(/ \(.*/, '')))
    expect(expected).toEqual(new Set(door.operations(node)))
  })

  it.for(callers)('$title', async (caller) => {
    const target = targets.get(caller.aim) ?? (await newTarget(door, caller.aim))
    targets.set(caller.aim, target)
    const visit = { node, caller, ...target }
    if (caller.user === 'deleted') await logInAndDelete(door, visit)
    const before = await offsetsOf(target)
    const faults = []
    for (const row of door.rows) {
      if (row.without?.includes(caller.user ?? '')) continue
      const answer = await row.send(visit)
      const fault = faultOf(row, visit, answer)
      if (fault) faults.push(`${row.operation} ${fault}: ${answer.text.slice(0, 300)}`)
    }
    expect(faults, `\n${faults.join('\n')}\n`).toHaveLength(0)
    if (!caller.has.includes('topic')) expect(await offsetsOf(target)).toEqual(before)
  })
})

function faultOf({ needs }: Row, { caller, id }: Visit, { verdict, text }: Answer) {
  const expected = verdictFor(caller, needs.split(' '))
  if (verdict !== expected) return `is ${verdict} instead of ${expected}`
  const hasSecret = text.includes(SECRET) || text.includes(Buffer.from(SECRET).toString('base64'))
  if (hasSecret && !caller.has.includes('read')) return 'shows a record'
  // An answer may repeat the name in its request.
  const hasNames = (needs === 'list' ? text : text.replaceAll(id, '')).includes(`${PRIVATE}-`)
  // Metrics are open, and have the names of topics and groups.
  if (hasNames && !caller.has.includes('schemas') && needs !== 'open') return 'shows a name'
  const hasOwnNames = needs === 'list' && text.includes('_ottla_')
  if (hasOwnNames && !caller.has.includes('cluster')) return 'shows a topic of services'
  if (!hasNames && needs === 'list' && caller === SUPER_USER) return 'lists nothing'
  return undefined
}

function verdictFor({ has, browser }: Caller, needs: readonly string[]): Answer['verdict'] {
  if (needs.every((right) => has.some((own) => own === right))) return 'served'
  return has.includes('login') || browser !== undefined ? 'refused' : 'not logged in'
}

async function newTarget(door: Door, aim: string): Promise<Target> {
  const { client } = node
  const topic = `${aim}-${door.name}`
  const id = topic.replace('_ottla_', '')
  const { topics } = await client.send('CreateTopics', {
    topics: [{ name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 30_000,
  })
  const topicId = topics[0]?.topicId ?? ''
  const records = batchOf([{ key: Buffer.from('k'), value: Buffer.from(`{"n":"${SECRET}"}`) }])
  const topicData = [{ name: topic, topicId, partitionData: [{ index: 0, records }] }]
  await client.send('Produce', { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData })
  await commitOffsets(client, { groupId: id }, [{ topic, partition: 0, offset: 0 }])
  const target = { topic, topicId, id, values: {} }
  expect(await offsetsOf(target)).toEqual([0, 1])
  await door.prepare?.({ node, caller: SUPER_USER, ...target })
  return target
}

/** Resolves to where the topic begins and ends. */
function offsetsOf({ topic }: Target) {
  const offsetAt = async (time: number) =>
    (await listOffsets(node.client, [{ topic, partition: 0, time }], 'read_uncommitted'))[0]?.offset
  return Promise.all([OffsetTime.earliest, OffsetTime.latest].map(offsetAt))
}

/** The port has seen the user a moment before, so it must not go by what it remembers. */
async function logInAndDelete({ rows }: Door, visit: Visit): Promise<void> {
  const set = [{ mechanism: MECHANISM, password: passwordOf('deleted') }] as const
  await alterScramUser(node.client, 'deleted', { set })
  const first = rows.find(({ needs }) => needs !== 'open')
  if (first !== undefined) expect(await first.send(visit)).toMatchObject({ verdict: 'served' })
  await alterScramUser(node.client, 'deleted', { remove: [MECHANISM] })
}
