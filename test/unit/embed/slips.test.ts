// Walks the whole test API. From one right call of each function it makes wrong ones: with another
// argument, with a value of another type, and with each field misspelt.
import { readFileSync } from 'node:fs'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { adminApi, adminRoutes } from '../../../src/embed/admin/admin-api.ts'
import { AdminBrokers } from '../../../src/embed/admin/admin-brokers.ts'
import { OPEN_ADMIN_PORT, type OpenAdminPort } from '../../../src/embed/admin/open-admin-port.ts'
import * as library from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { OttlaContainer } from '../../../src/embed/runners/testcontainers.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { openHttpPort } from '../../../src/http/http-port.ts'
import { HOST } from '../../host.ts'
import { billing } from './billing.ts'

const { startBroker, startCluster } = library
const WAIT = { timeoutMs: 5_000 }
const READ = { partition: 0, isolationLevel: 'read_committed', limit: 5 }
const TOPICS = [
  { name: 'orders', partitions: 1, configs: { 'ottla.key.index': true } },
  { topic: 'other', numPartitions: 1, configEntries: [{ name: 'retention.ms', value: '-1' }] },
]
const GATEWAYS = {
  kinesis: { streams: [{ name: 'clicks', shards: 1 }] },
  pubsub: { project: 'shop', topics: ['news'] },
  users: [{ username: 'ann', password: 'secret' }],
}
const START = {
  ...GATEWAYS,
  topics: TOPICS,
  groups: [{ groupId: 'billing', offsets: [{ topic: 'orders', partition: 0, offset: 1 }] }],
}
const RULE = { api: 'Heartbeat', topic: 'orders', nth: 1, probability: 1, action: { delayMs: 1 } }
const FIRED = { count: 0, ...WAIT }
const PRODUCED = { key: 'k', value: { id: 1 }, partition: 0 }
const SCHEMA = { valueSchema: { schema: '"int"', type: 'AVRO' } }
const RESET = { clock: true, faults: true, recorder: true, declared: true }
const CLEAR = { keep: ['orders'], ignore: ['audit'], waitForCommits: true, quietMs: 0, ...WAIT }
const IDLE = { topics: ['orders'], ignore: ['audit'], waitForCommits: false, quietMs: 0, ...WAIT }
const WATCHED = { check: true, chaos: true, seed: 1 }
/** Their content is the user's own. */
const DATA = new Set(['key', 'value', 'configs', 'headers'])

let broker: library.EmbeddedBroker
let cluster: library.EmbeddedCluster
let snapshot: Buffer
let adminPort: OpenAdminPort

beforeAll(async () => {
  const { topics, groups } = START
  broker = await startBroker({ topics, groups, http: true, ...WATCHED })
  cluster = await startCluster({ host: HOST, brokers: 1, topics })
  await broker.produce('orders', [PRODUCED])
  await broker.subscriptions.create({ name: 'hook', topic: 'other', url: broker.httpUrl })
  snapshot = broker.snapshot()
  adminPort = await broker[OPEN_ADMIN_PORT]()
  return () => adminPort.close()
})
afterAll(() => broker.findings().then(() => Promise.all([broker.close(), cluster.close()])))

const matcher =
  (name) =>
  (...given) =>
    matchers[name].call({ isNot: false, equals: () => true }, broker, ...given)
const starting =
  (start) =>
  async (...given) =>
    (await start(...given)).close()

const OFFSETS = [{ topic: 'orders', partition: 0, offset: 1 }]

/** By interface: an object that has it, and the arguments of a right call of each method. */
const API = {
  library: [
    () => ({
      startBroker: starting(startBroker),
      startCluster: starting(startCluster),
      connectBroker: starting(library.connectBroker),
    }),
    {
      startBroker: [START],
      startCluster: [{ host: HOST, brokers: 1, topics: TOPICS }],
      connectBroker: () => [{ adminUrl: adminPort.url, user: GATEWAYS.users[0] }],
    },
  ],
  EmbeddedKafka: [
    () => broker,
    {
      createTopics: [TOPICS],
      reset: [RESET],
      produce: ['typed', [{ value: 1, partition: 0 }], SCHEMA],
      records: ['orders', READ],
      get: ['orders', Buffer.from('k'), { asOf: 5 }],
      history: ['orders', Buffer.from('k'), { fromOffset: 0, limit: 1 }],
      waitForRecords: ['orders', { count: 1, where: () => true, ...READ, ...WAIT }],
      sql: ['select 1'],
      waitForGroup: ['billing', 'Empty', WAIT],
      caughtUp: ['billing', { topic: 'orders', ...WAIT }],
      on: ['closed', () => {}],
    },
  ],
  TestIsolation: [
    () => broker,
    {
      clearRecords: [CLEAR],
      waitForConsumer: ['orders', { partition: 0, ...WAIT }],
    },
  ],
  IdleWait: [() => broker, { waitForIdle: [IDLE] }],
  GroupOffsets: [
    () => broker,
    { groupOffsets: ['billing'], setGroupOffsets: ['billing', OFFSETS] },
  ],
  FaultWait: [() => broker, { waitForFault: () => [opaque(broker.faults.add(RULE)), FIRED] }],
  Reports: [() => broker, { findings: [], neededAcls: [], chaos: [], explain: [] }],
  EmbeddedBroker: [() => broker, { snapshot: [], restore: () => [snapshot] }],
  EmbeddedCluster: [
    () => cluster,
    {
      leaderOf: ['orders', 0, WAIT],
      moveLeader: ['orders', 0, 0, WAIT],
      coordinatorOf: ['billing', WAIT],
    },
  ],
  RemoteParts: [
    () => library.connectBroker({ adminUrl: adminPort.url, user: GATEWAYS.users[0] }),
    { coordinatorOf: ['billing', WAIT] },
  ],
  EmbeddedNode: [() => cluster.nodes[0], { isolate: [], heal: [], stop: [], kill: [], start: [] }],
  BrokerClock: [() => broker.clock, { now: [], freeze: [], resume: [], advance: ['1s'] }],
  ResettableClock: [() => broker.clock, { reset: [] }],
  Faults: [() => broker.faults, { add: [RULE], clear: [] }],
  ActiveFault: [() => broker.faults.add(RULE), { remove: [] }],
  FlightRecorder: [() => broker.recorder, { clear: [], toJsonLines: [] }],
  StoredRecord: [async () => (await broker.records('orders'))[0], { text: [], json: ['value'] }],
  Subscriptions: [
    () => broker.subscriptions,
    {
      create: () => [{ name: 'new', topic: 'other', url: broker.httpUrl, concurrency: 1 }],
      list: [],
      describe: ['hook'],
      change: ['hook', { concurrency: 2 }],
      rotate: ['hook', { overlapMs: 0 }],
      pause: ['hook'],
      resume: ['hook'],
      redrive: ['hook'],
      delete: ['hook'],
    },
  ],
  BrokerMatchers: [
    () => Object.fromEntries(Object.keys(matchers).map((name) => [name, matcher(name)])),
    {
      toReceiveRecord: ['orders', { value: 1, partition: 0 }, { count: 1, ...READ, ...WAIT }],
      toHaveCaughtUp: ['billing', { topic: 'orders', ...WAIT }],
    },
  ],
}

/** A handle has no fields that a caller could misspell. */
function opaque(handle: object): object {
  return Object.create(handle, { constructor: { value: undefined } })
}

/** Yields the value with one slip each, and a part of the refusal if that can be foreseen. */
function* slipsIn(value) {
  yield [typeof value === 'boolean' ? 'yes' : true, '']
  if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) {
      for (const [wrong, said] of slipsIn(item)) yield [value.with(index, wrong), said]
    }
  } else if (value?.constructor === Object) {
    yield [new Map(Object.entries(value)), '']
    yield [3, '']
    for (const [name, field] of Object.entries(value)) {
      const { [name]: _, ...others } = value
      yield [{ ...others, [`${name}x`]: field }, `did you mean ${name}?`]
      if (DATA.has(name)) continue
      for (const [wrong, said] of slipsIn(field)) yield [{ ...value, [name]: wrong }, said]
    }
  }
}

/** Returns the slips that were not refused as they should be. `call` resolves to the refusal. */
async function unrefused(slips, call) {
  const missed = []
  for (const [wrong, said] of slips) {
    const refusal = await call(wrong)
    if (!refusal?.includes(said)) missed.push({ wrong, refusal })
  }
  return missed
}

/** Other errors, such as a timeout or a failed access, do not say what is wrong with the call. */
async function refusalOf(call) {
  try {
    await call()
    return undefined
  } catch ({ message }) {
    return /must be|has no|has the field|takes |a record is|not a duration/.test(message)
      ? message
      : undefined
  }
}

function declaredMethods(): string[] {
  const source = ['contract/contract.ts', 'contract/subscriptions.ts', 'runners/matchers.ts']
    .map((file) => readFileSync(new URL(`../../../src/embed/${file}`, import.meta.url), 'utf8'))
    .join('\n')
  return [...source.matchAll(/^export interface (\w+)[^{]*\{\n([\s\S]*?)^\}/gm)].flatMap(
    ([, type, body]) => [...body.matchAll(/^ {2}(\w+)[<(]/gm)].map(([, name]) => `${type}.${name}`),
  )
}

const CALLS = Object.entries(API).flatMap(([type, [target, methods]]) =>
  Object.entries(methods).map(([name, right]) => ({ type, name, target, right })),
)

describe('the library', () => {
  beforeEach(() => broker.restore(snapshot))

  it('is walked whole', () => {
    const exported = Object.keys(library).map((name) => `library.${name}`)
    // The user implements the logger, and `close` closes whatever it is given.
    const declared = declaredMethods().filter((it) => !/^BrokerLogger|\.close$/.test(it))
    const walked = CALLS.map(({ type, name }) => `${type}.${name}`)
    expect(walked.sort()).toEqual([...new Set([...exported, ...declared])].sort())
  })

  it.each(CALLS)('$type: $name refuses each slip', async ({ name, target, right }) => {
    const object = await target()
    const given = typeof right === 'function' ? right() : right
    const isOfKey = ([wrong]) => Buffer.isBuffer(given[1]) && wrong[1] === true
    // The first slip in a list is to be no list, which arguments always are.
    const slips = [[[...given, 'more'], ''], ...[...slipsIn(given)].slice(1)]
    const calling = (wrong) => refusalOf(() => object[name](...wrong))
    const others = slips.filter((slip) => !isOfKey(slip) && !turnsOnGateway(slip[0][0]))
    expect(await unrefused(others, calling)).toEqual([])
    if (name === 'waitForConsumer') await billing(broker)
    await object[name](...given)
  })

  it('OttlaContainer refuses each slip', async () => {
    const right = { ...GATEWAYS, topics: [{ name: 'orders', partitions: 2 }], mqtt: true }
    const slips = [...slipsIn(right)].filter(([wrong]) => !turnsOnGateway(wrong))
    const creating = (wrong) => refusalOf(() => new OttlaContainer('ottla', wrong))
    expect(await unrefused(slips, creating)).toEqual([])
    expect(await creating(right)).toBeUndefined()
    expect(await creating({ topics: TOPICS })).toContain('takes no configs')
  })

  it('suggests the right spelling of a value and of a topic', async () => {
    await expect(broker.waitForGroup('billing', 'EMPTY')).rejects.toThrow('did you mean Empty?')
    await expect(broker.records('orders', { isolationLevel: 'read_comitted' })).rejects.toThrow(
      'did you mean read_committed?',
    )
    expect(() => broker.on('topicCreate', () => {})).toThrow('did you mean topicCreated?')
    const subscriptions = [{ name: 'billing', topic: 'orders', ackDeadlineSecond: 20 }]
    await expect(startBroker({ pubsub: { subscriptions } })).rejects.toThrow(
      'did you mean ackDeadlineSeconds?',
    )
    await expect(broker.records('order')).rejects.toThrow('did you mean orders?')
    const waiting = broker.waitForRecords('order', { timeoutMs: 0 })
    await expect(waiting).rejects.toThrow('did you mean orders?')
  })

  it('refuses calls that lack an argument, or whose condition is a promise', async () => {
    await expect(broker.waitForGroup('billing')).rejects.toThrow('state must be one of')
    const where = async () => false
    await expect(broker.waitForRecords('orders', { where })).rejects.toThrow('not a Promise')
    const headers = new Map([['a', 'b']])
    await expect(broker.produce('orders', [{ headers }])).rejects.toThrow('not a Map')
  })

  it('warns once of each field that a program has added to a topic, user or group', async () => {
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
    onTestFinished(() => warned.mockRestore())
    await using own = await startBroker({
      users: [{ ...GATEWAYS.users[0], role: 'clerk' }],
      topics: ['orders', 'other'].map((name) => ({ name, owner: 'shop' })),
      groups: [{ ...START.groups[0], team: 'finance' }],
    })
    expect(await own.records('other')).toEqual([])
    const fields = warned.mock.calls.flatMap(
      ([text]) => /(\w+) has no effect/.exec(text)?.[1] ?? [],
    )
    expect(fields).toEqual(['role', 'owner', 'team'])
  })

  it('takes what hooks, `map` and variables add to a right call', async (context) => {
    const [records] = await Promise.all(['orders'].map(broker.records, broker))
    expect(records).toHaveLength(1)
    const options = { count: '1', limit: Number.POSITIVE_INFINITY, timeoutMs: undefined }
    expect(await broker.waitForRecords('orders', options)).toHaveLength(1)
    broker.faults.clear(context)
    await broker.reset(context, {})
    await expect(broker.records('orders')).rejects.toThrow('there is no topic')
  })
})

function turnsOnGateway(options): boolean {
  return options?.kinesis === true || options?.pubsub === true
}

describe('the admin port', () => {
  /** The right query or body of each route that takes one. */
  const GIVEN = {
    'POST /brokers': { topics: TOPICS, anyReplicationFactor: true },
    'POST /reset': RESET,
    'DELETE /records': CLEAR,
    'POST /idle/wait': IDLE,
    'POST /topics/:name/consumers/wait': { partition: 0, timeoutMs: 0 },
    'POST /topics': { topics: TOPICS },
    'POST /clock/advance': { duration: '1s' },
    'GET /topics/:name/records': READ,
    'POST /topics/:name/records': { records: [{ ...PRODUCED, value: 1 }], ...SCHEMA },
    'POST /topics/:name/records/wait': { count: 1, where: { partition: 0 }, ...READ, ...WAIT },
    'POST /groups/:name/wait': { state: 'Dead', ...WAIT },
    'POST /groups/:name/caught-up': { topic: 'other', ...WAIT },
    'POST /groups/:name/offsets': { offsets: OFFSETS },
    'POST /snapshots': { name: 'orders' },
    'POST /faults': RULE,
    'POST /faults/:name/wait': FIRED,
    'POST /calls': { name: 'describe' },
  }

  async function openPort() {
    const brokers = new AdminBrokers(broker, startBroker)
    const api = adminApi(
      async () => brokers,
      () => [],
    )
    const place = { host: '127.0.0.1', port: 0, allowed: { origins: [], hosts: [] } }
    const http = await openHttpPort({ http: nodeHttp, logger: quietLogger }, api, place)
    onTestFinished(() => http.close().then(() => brokers.close()))
    brokers.snapshots.keep('orders', snapshot)
    await brokers.add({
      snapshot: 'orders',
      properties: { 'ottla.check': true, 'ottla.chaos': true },
    })
    await broker.restore(snapshot)
    return http.url
  }

  it.each(adminRoutes)(
    '$method $path refuses each slip, and is described',
    async ({ method, path, fields }) => {
      const named = path.replace(':broker', '1').replace('nodes/:name', 'nodes/unknown')
      const port = await openPort()
      const faults = /^.*\/faults(?=\/:name)/.exec(named)?.[0]
      const added = faults && (await fetch(port + faults, { method, body: JSON.stringify(RULE) }))
      const url = port + named.replace(':name', added ? (await added.json()).rule : 'orders')
      const send = (given, query = '') =>
        method === 'GET'
          ? fetch(`${url}?${new URLSearchParams(given)}`)
          : fetch(url + query, { method, body: JSON.stringify(given) })
      const refusal = async (wrong, query) => {
        const response = await send(wrong, query)
        return response.status === 400 ? (await response.json()).error : undefined
      }
      const right = GIVEN[`${method} ${path.replace(/^\/v1\/test(\/brokers\/:broker(?=\/))?/, '')}`]
      expect(right !== undefined).toBe(Object.keys(fields).length > 0)
      const slips = [...slipsIn(right ?? {})].filter(
        // JSON has no Map, and a query is always an object.
        ([wrong]) =>
          !JSON.stringify(wrong).includes('{}') && (method !== 'GET' || typeof wrong === 'object'),
      )
      slips.push([{ ...right, unheard: 1 }, 'has no option unheard'])
      expect(await unrefused(slips, refusal)).toEqual([])
      if (method !== 'GET')
        expect(await refusal(right ?? {}, '?count=3')).toContain('takes no query')
      // The broker is shared, so no action may reach its node.
      const response = await send(right ?? {})
      expect(/nodes.unknown|consumers/.test(named) ? response.status === 409 : response.ok).toBe(
        true,
      )
      const { paths, components } = await (await fetch(new URL('/openapi.json', url))).json()
      const { requestBody, responses } =
        paths[path.replace(/:(\w+)/g, '{$1}')][method.toLowerCase()]
      const ajv = new Ajv2020({ strict: false, validateFormats: false })
      const errorsIn = ({ schema }, value) =>
        ajv.validate({ components, ...schema }, value) ? [] : ajv.errors
      const [type] = response.headers.get('content-type').split(';')
      const body = await (type === 'text/plain' ? response.text() : response.json())
      expect(errorsIn(responses[response.status].content[type], body)).toEqual([])
      if (method === 'GET' || right === undefined) return
      const taken = requestBody.content['application/json']
      expect(Object.keys(taken.schema.properties)).toEqual(Object.keys(fields))
      expect(errorsIn(taken, right)).toEqual([])
    },
  )

  it('suggests the right spelling of a path', async () => {
    const response = await fetch(`${await openPort()}/v1/test/topics/orders/record`)
    expect((await response.json()).error).toContain('did you mean /v1/test/topics/orders/records?')
  })
})
