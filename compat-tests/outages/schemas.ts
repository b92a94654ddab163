/** Registries that lack an id or spell it anew, which looks as if they were restored. */
import { deepEqual, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectorOf } from '../postgres-source/cases.ts'
import { startOttla } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import { call, database, produce, sinkInto, worker } from './clients.ts'
import { type Checks, endUndisturbed, noticesOf, untilOf } from './look-alike.ts'

const HOST = '127.0.0.1'
const headers = { 'content-type': 'application/json', connection: 'close' }

function schemaOf(name: string, ...fields: string[]): string {
  const typed = fields.map((field) => ({ name: field, type: 'string' }))
  return JSON.stringify({ type: 'record', name, fields: typed })
}

/** Starts a registry behind a proxy, which passes its answers through `spell`. */
async function startRegistry() {
  const port = await freePort()
  await startOttla({ 'ottla.schema.registry.port': `${port}` })
  await until('the registry answers', () => call(port, '/subjects').catch(() => false))
  const send = async (method: string, path: string, body?: object) => {
    const request = { method, headers, ...(body && { body: JSON.stringify(body) }) }
    const response = await fetch(`http://${HOST}:${port}${path}`, request)
    const answer = await response.text()
    ok(response.ok, `${path}: ${answer}`)
    return JSON.parse(answer)
  }
  const proxy = createServer(async (request, response) => {
    const body = await text(request)
    const passed = { method: request.method!, headers, ...(body && { body }) }
    const answer = await fetch(`http://${HOST}:${port}${request.url}`, passed)
    const json = JSON.parse(await answer.text())
    if (json.schema) json.schema = registry.spell(json.schema)
    response.writeHead(answer.status).end(JSON.stringify(json))
  })
  const proxyPort = await freePort()
  await once(proxy.listen(proxyPort, HOST), 'listening')
  const registry = {
    send,
    spell: (schema: string) => schema,
    converter: {
      'value.converter': 'io.confluent.connect.avro.AvroConverter',
      'value.converter.schema.registry.url': `http://${HOST}:${proxyPort}`,
    },
    async remove(subject: string) {
      for (const query of ['', '?permanent=true'])
        await send('DELETE', `/subjects/${subject}${query}`)
    },
    async import(subject: string, id: number, schema: string) {
      await send('PUT', `/mode/${subject}`, { mode: 'IMPORT' })
      await send('POST', `/subjects/${subject}/versions?force=true`, { id, version: 1, schema })
    },
  }
  return registry
}

/** Starts a sink that has read a record with each of the ids 1 and 2. */
async function startSink(name: string) {
  const registry = await startRegistry()
  const { hasMoved } = await sinkInto(await database(), name, registry.converter)
  /** Writes a record whose fields have these values. The last one is that of `id`. */
  const write = async (id: number, ...values: string[]) => {
    const fields = values.flatMap((value) => [2 * value.length, ...Buffer.from(value)])
    await produce(worker.client, name, Buffer.from([0, 0, 0, 0, id, ...fields]))
    await untilOf(name, `the row ${values} is written`, () => hasMoved(values.at(-1)!))
  }
  for (const [id, subject] of [...['a', 'b'].entries()]) {
    await registry.send('POST', `/subjects/${subject}/versions`, {
      schema: schemaOf(subject, 'id'),
    })
    await write(id + 1, subject)
  }
  return { registry, write }
}

/** Starts a source whose schema has the id 1. `write` resolves to the id in a new record. */
async function startSource(name: string) {
  const registry = await startRegistry()
  const server = await database()
  await worker.create(connectorOf(server, name, registry.converter))
  const topic = `${name}.public.items`
  const write = async (id: string) => {
    await server.query(`insert into items values ('${id}')`)
    const find = async () => (await worker.read(topic)).find(({ value }) => value?.includes(id))
    await untilOf(name, `the row ${id} is sent`, find)
    return (await find())!.value!.readInt32BE(1)
  }
  // The first row may be part of the snapshot, after which the converter asks once more.
  deepEqual([await write('first-row'), await write('second-row')], [1, 1])
  return { registry, write, subject: `${topic}-value` }
}

/** Goes on writing for longer than a converter takes to look at its registry twice. */
async function keepWriting(write: (id: string) => Promise<unknown>): Promise<void> {
  for (let row = 0; row < 6; row++) await Promise.all([write(`row-${row}`), sleep(4_000)])
}

function untilNotice(name: string, words: RegExp): Promise<void> {
  return untilOf(name, `a notice has ${words}`, async () =>
    (await noticesOf(name)).some(({ text }) => words.test(text)),
  )
}

export const schemaChecks: Checks = {
  async 'a sink keeps the schema of a deleted subject, which is then imported again'() {
    const { registry, write } = await startSink('deleted')
    await registry.remove('b')
    await keepWriting((id) => write(2, id))
    await registry.import('b', 2, schemaOf('b', 'id'))
    await keepWriting((id) => write(2, `later-${id}`))
    await endUndisturbed('deleted')
  },

  async 'a schema in another spelling is the same schema'() {
    const { registry, write } = await startSink('spelled')
    registry.spell = (schema) => {
      const { fields, ...rest } = JSON.parse(schema)
      return JSON.stringify({ fields, ...rest }, null, 2).replace('"string"', '{"type":"string"}')
    }
    await keepWriting((id) => write(2, id))
    await endUndisturbed('spelled')
  },

  async 'a source keeps its id while the registry waits for an import'() {
    const { registry, write, subject } = await startSource('importing')
    await registry.remove(subject)
    await registry.send('PUT', `/mode/${subject}`, { mode: 'IMPORT' })
    await keepWriting(async (id) => deepEqual(await write(id), 1))
    await endUndisturbed('importing')
  },

  async 'a sink fails only at the lost id that is given to another schema'() {
    const { registry, write } = await startSink('reused')
    for (const subject of ['a', 'b']) await registry.remove(subject)
    await untilNotice('reused', /lacks the id/)
    await registry.import('c', 1, schemaOf('c', 'padding', 'id'))
    await untilNotice('reused', /had the id 1, as after a restore/)
    await write(2, 'kept schema')
    await produce(worker.client, 'reused', Buffer.from([0, 0, 0, 0, 1, 2, 120, 2, 121]))
    await until('the sink fails', async () =>
      (await worker.failureOf('reused'))?.includes('has given the id 1 to another schema'),
    )
    await worker.restart('reused')
    await until('the sink runs', async () => (await worker.failureOf('reused')) === undefined)
    await write(1, 'some padding', 'new schema')
    await worker.remove('reused')
  },

  async 'a source registers a lost schema again'() {
    const { registry, write, subject } = await startSource('again')
    await registry.remove(subject)
    await untilNotice('again', /lacks the id 1/)
    const id = await write('next-row')
    deepEqual((await registry.send('GET', `/subjects/${subject}/versions/latest`)).id, id)
    await untilNotice('again', /had the id 1, as after a restore/)
    await worker.remove('again')
  },
}
