import { afterAll, expect, it } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { startWorker } from '../../../../src/env/node/process/worker-process.ts'
import { UnknownSchema } from '../../../../src/services/schemas/schema-cache.ts'
import { ValueMismatch } from '../../../../src/services/schemas/schema-encoder.ts'
import { SharedSchemas } from '../../../../src/services/schemas/shared-schemas.ts'
import { clusterClient } from '../../../cluster-client.ts'

const broker = await startBroker({ schemaRegistry: true })
const client = await clusterClient(broker.bootstrapServers)
const schemas = new SharedSchemas(client, startWorker)
const encoder = schemas.encoder()
afterAll(async () => {
  schemas.close()
  client.close()
  await broker.close()
})

async function register(subject: string, schema: unknown): Promise<number> {
  const body = JSON.stringify({ schema: JSON.stringify(schema) })
  const url = `${broker.schemaRegistryUrl}/subjects/${subject}/versions`
  return ((await (await fetch(url, { method: 'POST', body })).json()) as { id: number }).id
}

it('encodes with the latest version of the moment, an earlier one, or an id', async () => {
  const first = await register('counts', 'int')
  expect(await encoder.schemaOf({ subject: 'counts' })).toMatchObject({ id: first })
  const second = await register('counts', 'long')
  const latest = await encoder.schemaOf({ subject: 'counts' })
  const [one, largest] = await encoder.encode(latest, ['1', '9223372036854775807'])
  expect([...(one ?? [])]).toEqual([0, 0, 0, 0, second, 2])
  expect(largest?.subarray(5).toString('hex')).toBe('feffffffffffffffff01')
  expect(await encoder.schemaOf({ subject: 'counts', version: 1 })).toMatchObject({ id: first })
  expect(await encoder.schemaOf({ id: second })).toBe(latest)
})

it('tells an unknown schema from a value that does not fit, and names that one', async () => {
  const id = await register('ages', { type: 'array', items: 'int' })
  for (const name of [{ subject: 'age' }, { subject: 'ages', version: 2 }, { id: 99 }]) {
    await expect(encoder.schemaOf(name)).rejects.toBeInstanceOf(UnknownSchema)
  }
  const texts = Array.from({ length: 500 }, (_, at) => (at === 321 ? '["old"]' : `[${at}]`))
  const error = await encoder.encode(await encoder.schemaOf({ id }), texts).catch((each) => each)
  expect(error).toBeInstanceOf(ValueMismatch)
  expect(error).toMatchObject({ index: 321, status: 422, message: expect.stringContaining('old') })
})

it('takes more calls of one client at once than jobs may wait', async () => {
  const schema = await encoder.schemaOf({ id: await register('names', 'string') })
  const names = Array.from({ length: 1_000 }, (_, at) => `n${at}`)
  const all = await Promise.all(names.map((name) => encoder.encode(schema, [`"${name}"`])))
  expect(all.map(([bytes]) => bytes?.subarray(6).toString())).toEqual(names)
})
