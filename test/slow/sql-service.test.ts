import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createAcls, deleteAcls } from '../../src/client/acls.ts'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { createTopic, deleteTopics, listTopics } from '../../src/client/topics.ts'
import { alterScramUser } from '../../src/client/users.ts'
import { type EmbeddedBroker, startBroker, startCluster } from '../../src/embed/index.ts'
import { PauseAwareClock } from '../../src/env/pause-aware-clock.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { ANYBODY } from '../../src/http/listener-security.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../src/security/acls/acl.ts'
import { Rights } from '../../src/services/jobs/rights.ts'
import { Worker } from '../../src/services/jobs/worker.ts'
import { OwnerRights } from '../../src/services/owners.ts'
import { RESET_CHOICES } from '../../src/services/sql/query-notices.ts'
import { clusterClient } from '../cluster-client.ts'
import { HOST } from '../host.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { tool } from '../unit/cli/tools/tool-run.ts'
import { ManualClock } from '../unit/manual-clock.ts'
import { isAlive } from './is-alive.ts'

const COPY = 'CREATE TABLE orders (id INT);\nINSERT INTO copies SELECT id FROM orders;'
const ENDLESS = 'SELECT count(*) FROM range(1e15::BIGINT) WHERE hash(range) = 1'
const folder = mkdtempSync(join(tmpdir(), 'ottla-queries-'))
afterAll(() => rmSync(folder, { recursive: true }))

function visitorOf(url: string | undefined, user = '') {
  const authorization = `Basic ${btoa(`${user}:secret`)}`
  const open = (method: string, path: string, more: RequestInit = {}) =>
    fetch(url + path, { method, ...more, headers: { authorization, ...more.headers } })
  const call = async (method: string, path: string, body: string | null = null) => {
    const text = await (await open(method, path, { body })).text()
    return text === '' ? undefined : JSON.parse(text)
  }
  return { open, call, ask: (sql: string) => call('POST', '/sql', sql) }
}

const orders = (...ids: number[]) => ids.map((id) => ({ value: JSON.stringify({ id }) }))

describe('the SQL service of a broker with users', () => {
  let broker: EmbeddedBroker
  let admin: KafkaClient
  const as = (user: string) => visitorOf(broker.sqlUrl, user)
  const ofAnn = (resourceName: string, operation: Operation) => ({
    ...{ resourceType: ResourceType.TOPIC, resourceName, patternType: PatternType.LITERAL },
    ...{ principal: 'User:ann', host: '*', operation, permissionType: Permission.ALLOW },
  })
  const login = (user: string) => ({
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.username': user,
    'sasl.password': 'secret',
  })

  beforeAll(async () => {
    broker = await startBroker({
      sql: true,
      users: ['admin', 'ann', 'bob'].map((username) => ({ username, password: 'secret' })),
      topics: ['orders', 'copies', 'hidden', 'typed', '_schemas'],
      properties: {
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin',
        'ottla.sql.memory.bytes': 384 * 2 ** 20,
        'ottla.sql.disk.bytes': 1_000_000,
        'ottla.sql.adhoc.max.running.per.user': 1,
        'ottla.sql.adhoc.max.result.bytes': 2_000,
      },
    })
    admin = await clusterClient(broker.bootstrapServers, { login: login('admin') })
    await createAcls(admin, [ofAnn('orders', Operation.READ), ofAnn('copies', Operation.WRITE)])
    await broker.produce('orders', orders(1, 2))
  })
  afterAll(async () => {
    admin.close()
    await broker.close()
  })

  /** The slot of the last query is free a moment after its answer. */
  async function answerOf(user: string, sql: string) {
    let answer = { error_code: 429 }
    const status = async () => {
      answer = await as(user).ask(sql)
      return answer.error_code
    }
    await expect.poll(status).not.toBe(429)
    return answer
  }

  it('answers from the topics that its user may read', async () => {
    expect(await as('nobody').ask('SELECT 1')).toMatchObject({ error_code: 401 })
    expect(await answerOf('ann', 'SELECT sum(id) AS n FROM orders')).toMatchObject({ rows: [[3]] })
    expect(await answerOf('ann', 'SELECT *\n  FROM hidden')).toMatchObject({
      ...{ error_code: 400, line: 2, column: 8 },
      message: expect.stringContaining('there is no topic or table hidden'),
    })
  })

  it('has the notices of a result that is cut', async () => {
    await broker.produce('hidden', [...orders(1), { value: 'no JSON' }])
    expect(await answerOf('admin', '{"sql": "SELECT * FROM hidden", "maxRows": 1}')).toMatchObject({
      isTruncated: true,
      notices: [expect.stringContaining('1 record has a value that is not JSON')],
    })
  })

  it('touches neither files nor the network', async () => {
    let requests = 0
    const server = createServer((_, response) => response.end(String(++requests)))
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const own = join(folder, 'own.csv')
    writeFileSync(own, 'a\n1\n')
    const answers = await Promise.all([
      answerOf('admin', `FROM '${own}'`),
      answerOf('ann', `FROM read_csv('${url}/a.csv')`),
      answerOf('bob', `COPY (SELECT 1) TO '${join(folder, 'new.csv')}'`),
    ])
    expect(answers.map((each) => each.error_code)).toEqual([400, 400, 400])
    expect([requests, existsSync(join(folder, 'new.csv'))]).toEqual([0, false])
  })

  it('limits one user, kills what takes too much memory, and serves the others', async () => {
    const leaving = new AbortController()
    const headers = { accept: 'application/x-ndjson' }
    const begin = async () =>
      (await as('bob').open('POST', '/sql', { body: ENDLESS, headers, signal: leaving.signal })).ok
    await expect.poll(begin).toBe(true)
    expect(await as('bob').ask('SELECT 1')).toMatchObject({ error_code: 429 })
    expect(await answerOf('ann', "SELECT len(repeat('x', 1000000000))")).toMatchObject({
      error_code: 422,
      message: 'it needs more than 384 MiB of memory (ottla.sql.memory.bytes)',
    })
    leaving.abort()
    const rows = Array.from({ length: 20 }, () => ['x'.repeat(95)])
    const many = "SELECT repeat('x', 95) FROM range(1e12::BIGINT)"
    expect(await answerOf('bob', many)).toMatchObject({ rows, isTruncated: true })
  })

  it('lets no query spill more than its limit', async () => {
    const sql = "FROM (SELECT repeat('x', 1000) || range AS s FROM range(300000)) ORDER BY s"
    expect(await answerOf('admin', sql)).toMatchObject({
      message: expect.stringContaining('failed to offload'),
    })
  })

  it('runs a query for its creator, as long as the creator may', async () => {
    const ottla = async (user: string, line: string, input = '') => {
      const properties = Object.entries(login(user)).flatMap((pair) => ['-X', pair.join('=')])
      const variables = {
        OTTLA_BROKERS: broker.bootstrapServers,
        OTTLA_SQL_URL: `${broker.sqlUrl}`,
      }
      const words = ['query', ...line.split(' '), ...properties]
      const { stdout, stderr } = await tool(words, { input, variables })
      return stdout + stderr
    }
    const described = () => as('ann').call('GET', '/queries/copy')
    const copied = async () =>
      (await broker.records('copies')).map((record) => record.json<{ id: number }>().id)
    const [wrong, denied, created] = await Promise.all([
      ottla('admin', 'create wrong -f -', COPY.replace('SELECT id', 'SELECT di')),
      ottla('bob', 'create denied -f -', COPY),
      ottla('ann', 'create copy -f -', COPY),
    ])
    expect(wrong).toMatch(/^ottla: line 2, column 27: .*\bdi\b/)
    expect(denied).toBe('ottla: User:bob may not read the topic orders\n')
    expect(created).toBe('created copy: orders to copies\n')
    const again = `\ufeff${COPY.replace('\n', '\r\n')}\r\n`
    expect(await ottla('ann', 'create copy -f -', again)).toMatch(/^copy exists already/)
    expect(await ottla('ann', 'create copy -f -', `${COPY}--`)).toMatch(/a different query copy/)
    expect(await ottla('bob', 'list')).toBe('no queries\n')
    expect(await ottla('bob', 'delete copy')).toBe('ottla: there is no query copy\n')
    await expect
      .poll(() => described())
      .toMatchObject({ state: 'running', lag: 0, counts: { written: 2 } })

    await deleteAcls(admin, [ofAnn('orders', Operation.READ)])
    await broker.produce('orders', orders(3))
    const lastError = { message: 'User:ann may not read the topic orders' }
    await expect.poll(() => described()).toMatchObject({ state: 'retrying', lastError, pid: null })
    expect(await copied()).toEqual([1, 2])
    const cluster = { resourceType: ResourceType.CLUSTER, principal: 'User:bob' }
    await createAcls(admin, [{ ...ofAnn('kafka-cluster', Operation.DESCRIBE_CONFIGS), ...cluster }])
    await expect
      .poll(() => as('bob').call('GET', '/queries/copy'))
      .toMatchObject({ lastError: { message: expect.stringContaining('shown only to those') } })
    await createAcls(admin, [ofAnn('orders', Operation.READ)])
    await expect.poll(copied).toEqual([1, 2, 3])

    const { pid } = await described()
    expect(await ottla('admin', 'stop copy')).toBe('stopped copy\n')
    expect(isAlive(pid)).toBe(false)
    expect(await ottla('ann', 'describe copy')).toMatch(/state +stopped\n.*INSERT INTO copies/s)
    expect(await ottla('ann', 'delete copy')).toBe('deleted copy\n')
    const names = async () => (await listTopics(admin)).map(({ name }) => name).join()
    await expect.poll(names).not.toContain('_ottla_query_state')
  })

  it('replaces a query that has failed, and refuses what does not fit its state', async () => {
    const script = (cast: string, size = 1, target = 'totals') =>
      `CREATE TABLE cars (kg STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
      INSERT INTO ${target} SELECT SUM(${cast}(kg AS INT)) AS n
      FROM TUMBLE(TABLE cars, DESCRIPTOR(ts), INTERVAL '${size}' SECOND) GROUP BY window_end`
    const put = (user: string, sql: string, replace?: boolean) =>
      as(user).call('PUT', '/queries/cars', JSON.stringify({ sql, replace }))
    const totals = async () => (await broker.records('totals')).map((it) => it.json<object>())
    for (const name of ['cars', 'totals']) await createTopic(admin, { name })
    await createAcls(admin, [ofAnn('cars', Operation.READ), ofAnn('totals', Operation.WRITE)])
    const cars = (first: number, ...all: string[]) =>
      all.map((kg, at) => ({ value: { kg, ts: (first + at) * 1_000 } }))
    await broker.produce('cars', cars(0, '1', '2'))
    expect(await put('ann', script('CAST'), true)).toMatchObject({ error_code: 404 })
    await put('ann', script('CAST'))
    await expect.poll(totals).toEqual([{ n: 1 }])
    await broker.produce('cars', cars(1, '', '3', '4'))
    const choices = [expect.stringContaining('ottla query replace cars')]
    await expect
      .poll(() => as('ann').call('GET', '/queries/cars'))
      .toMatchObject({ state: 'retrying', notices: [{ choices }, { kind: 'advice' }] })

    expect(await put('ann', script('TRY_CAST'))).toMatchObject({ error_code: 409 })
    expect((await put('bob', script('TRY_CAST'), true)).error_code).toBeGreaterThan(400)
    expect(await put('ann', script('TRY_CAST', 1, 'hidden'), true)).toMatchObject({
      error_code: 403,
    })
    expect((await put('ann', script('TRY_CAST', 2), true)).message).toContain(
      'it had TUMBLE of 1000 ms',
    )
    const properties = Object.entries(login('ann')).flatMap((pair) => ['-X', pair.join('=')])
    const variables = { OTTLA_BROKERS: broker.bootstrapServers, OTTLA_SQL_URL: `${broker.sqlUrl}` }
    const words = ['query', 'replace', 'cars', script('TRY_CAST'), ...properties]
    expect((await tool(words, { variables })).stdout).toMatch(/^replaced the script of cars/)
    await expect.poll(totals).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }])

    await as('ann').call('POST', '/queries/cars/stop')
    expect(await put('ann', script('CAST'), false)).toMatchObject({ error_code: 409 })
    // It was stopped within a minute of its last failure.
    expect(await put('ann', script('CAST'))).toMatchObject({ isReplaced: true, state: 'stopped' })
    await as('ann').call('DELETE', '/queries/cars')
  })

  it('stops the queries of a deleted user, until somebody adopts them', async () => {
    const mechanism = 'SCRAM-SHA-256'
    await alterScramUser(admin, 'cat', { set: [{ mechanism, password: 'secret' }] })
    await createAcls(admin, [{ ...ofAnn('*', Operation.ALL), principal: 'User:cat' }])
    await broker.createTopics(['cats'])
    const described = () => as('admin').call('GET', '/queries/cats')
    await as('cat').call(
      'PUT',
      '/queries/cats',
      COPY.replaceAll('orders', 'cats').replace('copies', 'kittens'),
    )
    const headers = { accept: 'application/x-ndjson' }
    const endless = await as('cat').open('POST', '/sql', { body: ENDLESS, headers })
    await expect.poll(() => described()).toMatchObject({ state: 'running', owner: 'User:cat' })
    await alterScramUser(admin, 'cat', { remove: [mechanism] })
    await broker.produce('cats', orders(1))
    expect(await endless.text()).toMatch(/"error".*is deleted/)
    const lastError = { message: 'User:cat is deleted' }
    await expect
      .poll(() => described())
      .toMatchObject({ state: 'retrying', lastError, counts: { read: 0 } })
    const adopted = await as('admin').call('POST', '/queries/cats/adopt')
    expect(adopted).toMatchObject({ owner: 'User:admin', creator: 'User:admin' })
    await expect.poll(() => described()).toMatchObject({ state: 'running', counts: { written: 1 } })
    await as('admin').call('DELETE', '/queries/cats')
  })

  it('says why a query fails: schemas that it may not read, and a topic that is replaced', async () => {
    const schema = JSON.stringify({
      type: 'record',
      name: 'a',
      fields: [{ name: 'id', type: 'int' }],
    })
    const version = { subject: 'typed-value', version: 1 }
    await broker.produce('_schemas', [
      {
        key: JSON.stringify({ keytype: 'SCHEMA', ...version, magic: 1 }),
        value: JSON.stringify({ ...version, id: 1, schema, deleted: false }),
      },
    ])
    await broker.produce('typed', [Buffer.from([0, 0, 0, 0, 1, 14])])
    await createAcls(admin, [ofAnn('typed', Operation.READ)])
    await as('ann').call('PUT', '/queries/typed', COPY.replaceAll('orders', 'typed'))
    const described = () => as('ann').call('GET', '/queries/typed')
    const lastError = { message: expect.stringContaining('may not read the topic _schemas') }
    await expect.poll(() => described()).toMatchObject({ lastError, counts: { read: 0 } })
    await createAcls(admin, [ofAnn('_schemas', Operation.READ)])
    await expect.poll(() => described()).toMatchObject({ counts: { written: 1, unreadable: 0 } })
    await deleteTopics(admin, ['typed'])
    await createTopic(admin, { name: 'typed' })
    const message = expect.stringMatching(/created again.*A reset forgets all totals/)
    const choices = [...RESET_CHOICES, expect.stringContaining('ottla query replace typed')]
    const notices = [{ remedy: [], choices }]
    await expect.poll(() => described()).toMatchObject({ lastError: { message }, notices })
    await as('ann').call('DELETE', '/queries/typed')
  })

  it('refuses a new query whose result cannot be exact', async () => {
    const sql = `CREATE TABLE orders (id INT PRIMARY KEY NOT ENFORCED);
      CREATE TABLE copies WITH ('format' = 'debezium-json') AS SELECT id FROM orders, (SELECT now())`
    expect(await as('ann').call('PUT', '/queries/inexact', sql)).toMatchObject({
      error_code: 400,
      message: expect.stringContaining('cannot be joined with rows that depend on the clock'),
    })
  })

  it('kills a worker that stands still', async () => {
    const clock = new ManualClock()
    const client = await clusterClient(broker.bootstrapServers, { clock })
    const worker = new Worker({
      ...{ script: 'sql-worker.js', title: 'test', task: {}, client, logger: quietLogger },
      ...{ rights: new Rights(new OwnerRights(ANYBODY)), maxMemoryBytes: 2 ** 30, memoryKey: '' },
    })
    process.kill(worker.pid ?? Number.NaN, 'SIGSTOP')
    clock.advance(15_000)
    await expect(worker.result).rejects.toThrow('the worker did not answer for 15 s')
  })
})

it('the warning of a query outlasts its process, until a user restarts the query', async () => {
  const broker = await startBroker({ sql: true, topics: ['orders'] })
  onTestFinished(() => broker.close())
  const { call } = visitorOf(broker.sqlUrl)
  const described = () => call('GET', '/queries/copy')
  await broker.produce('orders', [{ value: '{"other":1}' }])
  await call('PUT', '/queries/copy', COPY)
  const warned = { counts: { written: 1 }, warning: expect.stringContaining('no record has') }
  await expect.poll(() => described()).toMatchObject(warned)
  const { pid, warning } = await described()
  await broker.waitForRecords('copies', { isolationLevel: 'read_committed' })
  process.kill(pid, 'SIGKILL')
  await expect
    .poll(() => described())
    .toMatchObject({ warning: `Before the query started again: ${warning}` })
  for (const action of ['stop', 'start']) await call('POST', `/queries/copy/${action}`)
  await expect.poll(() => described()).toMatchObject({ state: 'running', warning: null })
})

it('a standby takes over from a node that is killed', async () => {
  const properties = { 'group.min.session.timeout.ms': 1_000 }
  const cluster = await startCluster({ host: HOST, sql: true, topics: ['orders'], properties })
  onTestFinished(() => cluster.close())
  const [first, second] = cluster.nodes.map((node) => visitorOf(node.sqlUrl))
  await cluster.produce('orders', orders(1, 2))
  await first?.call('PUT', '/queries/copy', COPY)
  const described = (visitor = second) => visitor?.call('GET', '/queries/copy')
  await expect.poll(() => described()).toMatchObject({ state: 'running', counts: { written: 2 } })
  const { node: id, pid } = await described()
  const owner = cluster.nodes.find((node) => node.id === id)
  const other = visitorOf(cluster.nodes.find((node) => node !== owner)?.sqlUrl)
  await owner?.kill()
  await cluster.produce('orders', orders(3))
  const counts = { read: 3, written: 3 }
  await expect.poll(() => described(other)).toMatchObject({ state: 'running', counts })
  expect([isAlive(pid), (await described(other)).node === id]).toEqual([false, false])
  expect((await cluster.records('copies')).map((record) => record.text())).toEqual(
    orders(1, 2, 3).map(({ value }) => value),
  )
})

it('a worker without a broker has metrics, and takes its processes and files with it', async () => {
  const broker = await startBroker({ topics: ['orders'] })
  onTestFinished(() => broker.close())
  await broker.produce('orders', orders(1))
  const { stderr } = await tool(['query', 'list', '-b', broker.bootstrapServers])
  expect(stderr).toMatch(/no broker runs.*--with sql.*ottla query worker/s)
  const temporary = mkdtempSync(join(folder, 'tmp-'))
  const words = ['query', 'worker', '-b', broker.bootstrapServers, '--port=0', '--metrics-port=0']
  const worker = new OttlaProcess(words, folder, { TMPDIR: temporary })
  onTestFinished(() => void worker.process.kill('SIGKILL'))
  const [, url, metricsUrl = ''] = await worker.prints(/--service (\S+)\nMetrics: (\S+)\n/)
  const { call } = visitorOf(url)
  await call('PUT', '/queries/copy', COPY)
  const metrics = async () => (await fetch(metricsUrl)).text()
  await expect.poll(metrics).toContain('ottla_query_written_records_total{query="copy"} 1\n')
  const { pid } = await call('GET', '/queries/copy')
  expect(readdirSync(temporary)).toHaveLength(1)
  worker.process.kill('SIGKILL')
  await expect.poll(() => [isAlive(pid), readdirSync(temporary)]).toEqual([false, []])
})

it('ends an ad hoc query of the console at its limit of time', async () => {
  const properties = { 'ottla.sql.adhoc.timeout.ms': 100 }
  const broker = await startBroker({ console: true, properties })
  onTestFinished(() => broker.close())
  expect(await visitorOf(`${broker.consoleUrl}/api`).ask(ENDLESS)).toEqual({
    problem: 'it takes longer than 0.1 s (ottla.sql.adhoc.timeout.ms)',
  })
})

it('does not charge the check of a script for its waits for a processor', async () => {
  const CHECK_MS = 25_000
  const broker = await startBroker({ sql: true, topics: ['orders'] })
  onTestFinished(() => broker.close())
  onTestFinished(() => void vi.restoreAllMocks())
  const { after } = PauseAwareClock.prototype
  vi.spyOn(PauseAwareClock.prototype, 'after').mockImplementation(function (delayMs, run) {
    return after.call(this, delayMs === CHECK_MS ? 1 : delayMs, run)
  })
  const put = () => visitorOf(broker.sqlUrl).open('PUT', '/queries/copy', { body: COPY })
  expect((await put()).status).toBe(422)
  let waitedMs = 0
  vi.spyOn(Worker.prototype, 'processorWaitMs').mockImplementation(() => (waitedMs += CHECK_MS))
  expect((await put()).ok).toBe(true)
})
