/** What only a real worker shows: files of certificates, the state FAILED, and dead letters. */
import { deepEqual, match } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Producer } from '../../src/client/producer.ts'
import { Reader } from '../../src/client/reader.ts'
import { createTopic } from '../../src/client/topics.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import { check } from '../runner/check.ts'
import { startOttla } from '../servers/ottla.ts'
import type { Postgres } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'
import { type Status, sinkTo, Worker } from './worker.ts'

/** The sink refuses the second, the server the fourth, and the converter the fifth. */
const VALUES = ['{"id":1}', '{"id":1.5}', '{"id":2}', '{"id":1}', '{"id":', '{"id":3}']

/** Returns the certificate. It restarts the server. */
async function turnOnTls(server: Postgres): Promise<string> {
  const { certificate, privateKey } = selfSigned([server.host], Date.now())
  for (const [name, text] of [
    ['server.crt', certificate],
    ['server.key', privateKey],
  ]) {
    const lines = `select string_to_table('${text?.replaceAll('\r', '')}', e'\\n')`
    await server.query(`copy (${lines}) to program 'umask 077; cat > ${name}'`)
  }
  await server.stop()
  await server.start({ ssl: 'on' })
  return certificate
}

export async function checkInWorker(server: Postgres): Promise<void> {
  const [certificate, broker] = await Promise.all([turnOnTls(server), startOttla({})])
  const worker = await Worker.start(broker.address)
  const client = await clusterClient(broker.address, { timeoutMs: 60_000 })
  const folder = mkdtempSync(join(tmpdir(), 'certificates-'))
  const base = sinkTo(server, 'postgres')
  const url = `${base['connection.url']}?sslmode=verify-full`
  const trusting = { 'connection.url': `${url}&sslrootcert=${join(folder, 'root.crt')}` }
  const put = (config: object) =>
    worker.call('PUT', '/connectors/letters/config', {
      ...base,
      topics: 'letters',
      'value.converter.schemas.enable': 'false',
      ...config,
    })
  const failure = (cause: RegExp) =>
    until(`the task fails with ${cause}`, async () => {
      const { tasks } = await worker.call<{ tasks: Status[] }>('GET', '/connectors/letters/status')
      return tasks[0]?.state === 'FAILED' && cause.test(tasks[0].trace ?? '')
    })
  const ids = async () =>
    (await server.query('select id from letters order by id')).map(({ id }) => id)
  try {
    writeFileSync(join(folder, 'root.crt'), certificate)
    await server.query('create table letters (id int primary key)')
    await createTopic(client, { name: 'letters', partitionCount: 1 })
    const records = VALUES.map((text) => ({
      topic: 'letters',
      key: null,
      value: Buffer.from(text),
      timestampMs: Date.now(),
    }))
    await (await new Producer(client, {}).sendAll(records)).delivery

    await check(
      'consume',
      'in a worker: a certificate that is not trusted fails the task',
      async () => {
        await put({ 'connection.url': url })
        await failure(/sslrootcert in connection\.url/)
      },
    )
    await check(
      'consume',
      'over TLS, the task fails at the first record that does not fit',
      async () => {
        await put(trusting)
        await failure(/offset 1 of letters-0.*column "id"/)
        deepEqual(await ids(), [1])
      },
    )
    await check(
      'consume',
      'with errors.tolerance=all it goes on there, with dead letters',
      async () => {
        await put({
          ...trusting,
          'errors.tolerance': 'all',
          'errors.deadletterqueue.topic.name': 'dead',
          'errors.deadletterqueue.context.headers.enable': 'true',
        })
        await until('the last row', async () => (await ids()).includes(3))
        deepEqual(await ids(), [1, 2, 3])
        const reader = new Reader(client, { reset: 'earliest', maxWaitMs: 100 })
        reader.assign([{ topic: 'dead', partition: 0, offset: 0 }])
        const reasons = new Map<string, string>()
        await until('three dead letters', async () => {
          for (const { value, headers } of await reader.next(1_000)) {
            reasons.set(`${value}`, `${headers.find(({ key }) => key.endsWith('.message'))?.value}`)
          }
          return reasons.size >= 3
        }).finally(() => reader.close())
        deepEqual([...reasons.keys()].sort(), ['{"id":', '{"id":1.5}', '{"id":1}'])
        match(reasons.get('{"id":1}') ?? '', /duplicate key.*insert\.mode=upsert/)
      },
    )
  } finally {
    client.close()
    await worker.dispose()
    await broker.dispose()
    rmSync(folder, { recursive: true })
  }
}
