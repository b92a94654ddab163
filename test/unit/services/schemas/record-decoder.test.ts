import { expect, it, onTestFinished, vi } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { startWorker } from '../../../../src/env/node/process/worker-process.ts'
import { LimitExceeded } from '../../../../src/services/schemas/schema-workers.ts'
import { SharedSchemas } from '../../../../src/services/schemas/shared-schemas.ts'
import { clusterClient } from '../../../cluster-client.ts'

async function setUp() {
  const broker = await startBroker({ schemaRegistry: true })
  onTestFinished(() => broker.close())
  const clock = new ControllableClock(new NodeClock())
  const cluster = await clusterClient(broker.bootstrapServers, { clock, timeoutMs: 500 })
  onTestFinished(() => cluster.close())
  const register = async (schema: unknown) => {
    const body = JSON.stringify({ schema: JSON.stringify(schema) })
    await fetch(`${broker.schemaRegistryUrl}/subjects/a/versions`, { method: 'POST', body })
  }
  const workers = new SharedSchemas(cluster, startWorker)
  onTestFinished(() => workers.close())
  return { broker, clock, workers, register, decoder: workers.decoder() }
}

const withFirstSchema = Buffer.from([0, 0, 0, 0, 1, 2])

it('an id that stands for another schema after a reset is noticed', async () => {
  const { broker, clock, register, decoder } = await setUp()
  await register('int')
  expect(await decoder.toJson(withFirstSchema)).toBe('1')
  await broker.reset()
  await register('boolean')
  await clock.advance(1_000)
  expect(await decoder.toJson(Buffer.from([0, 0, 0, 0, 1, 1]))).toBe('true')
})

it('a strict decoder fails while the schemas cannot be read', async () => {
  const { broker, workers } = await setUp()
  const decoder = workers.decoder({ isStrict: true })
  await broker.close()
  await expect(decoder.toJson(withFirstSchema)).rejects.toMatchObject({ name: 'NetworkError' })
  expect(await decoder.toJson(Buffer.from('plain'))).toBeUndefined()
})

it('a strict decoder says that a schema has exceeded a limit, and tries again later', async () => {
  const { clock, workers, register } = await setUp()
  await register('int')
  vi.spyOn(workers, 'run').mockRejectedValueOnce(new LimitExceeded('the limit of 5000 ms'))
  const decoder = workers.decoder({ isStrict: true })
  const cause = 'Decoding with the schema 1 takes more than the limit of 5000 ms'
  await expect(decoder.toJson(withFirstSchema)).rejects.toThrow(cause)
  await expect(decoder.toJson(withFirstSchema)).rejects.toThrow(cause)
  await clock.advance(60_000)
  expect(await decoder.toJson(withFirstSchema)).toBe('1')
})

it('records are left as they are while the schemas cannot be read', async () => {
  const { broker, decoder } = await setUp()
  await broker.close()
  expect(await decoder.toJson(withFirstSchema)).toBeUndefined()
  expect(await decoder.toJson(withFirstSchema)).toBeUndefined()
})

/** Jobs for which `isSlow` is true exceed the limit at once. Values are ints from 0 to 63. */
async function withSlowJobs(isSlow: (values: number[]) => boolean) {
  const { workers, register } = await setUp()
  await register('int')
  const run = workers.run.bind(workers)
  const exceeded = vi.fn(() => Promise.reject(new LimitExceeded('the limit of 5000 ms')))
  vi.spyOn(workers, 'run').mockImplementation((kind, job, client) =>
    'data' in job && isSlow([...job.data].map((byte) => byte / 2))
      ? exceeded()
      : run(kind, job, client),
  )
  const decoder = workers.decoder()
  const decode = (client: string, ...values: number[]) =>
    Promise.all(
      values.map((value) => decoder.toJson(Buffer.of(0, 0, 0, 0, 1, 2 * value), { client })),
    )
  return { decode, exceeded }
}

it('a slow record costs no other record its JSON, and many cost only their client', async () => {
  const { decode, exceeded } = await withSlowJobs((values) => values.some((value) => value >= 10))
  expect(await decode('ann', 1, 10, 2)).toEqual(['1', undefined, '2'])
  exceeded.mockClear()
  expect(await decode('bob', 3, 10, 4)).toEqual(['3', undefined, '4'])
  expect(exceeded).not.toHaveBeenCalled()

  expect(await decode('ann', 11, 12, 13, 14, 5)).toEqual(Array(5).fill(undefined))
  expect(exceeded).toHaveBeenCalledTimes(3)
  expect(await decode('bob', 5)).toEqual(['5'])
})

it('a schema that is slow by itself is not tried again for each record', async () => {
  const { decode, exceeded } = await withSlowJobs(() => true)
  expect(await decode('ann', 1, 2, 3, 4)).toEqual(Array(4).fill(undefined))
  exceeded.mockClear()
  expect(await decode('bob', 5)).toEqual([undefined])
  expect(exceeded).not.toHaveBeenCalled()
})

it('a list looks up each id once, and shares jobs with other calls', async () => {
  const { workers, register } = await setUp()
  await register('int')
  await register('long')
  const [lookUps, jobs] = [vi.spyOn(workers.cache, 'ofRecord'), vi.spyOn(workers, 'run')]
  const decoder = workers.decoder({ recordsPerJob: 1_000 })
  await decoder.toJson(withFirstSchema)
  vi.clearAllMocks()
  const record = (id: number, ...data: number[]) => Buffer.of(0, 0, 0, 0, id, ...data)
  const round = (at: number) => [record(1, 2 * (at % 64)), record(2, 1), record(1), null]
  const list = Array.from({ length: 900 }, (_, at) => round(at)).flat()
  const [before, texts, after] = await Promise.all([
    decoder.toJson(record(1, 3)),
    decoder.allToJson([...list, Buffer.from('plain')]),
    decoder.toJson(record(1, 5)),
  ])
  const wanted = Array.from({ length: 900 }, (_, at) => [`${at % 64}`, '-1', undefined, undefined])
  expect(texts.map((text) => text?.toString())).toEqual([...wanted.flat(), undefined])
  expect([before, after]).toEqual(['-2', '-3'])
  expect(lookUps).toHaveBeenCalledTimes(4)
  // The lists need three jobs. A single record has its own if the schemas are read again meanwhile.
  expect(jobs.mock.calls.length).toBeLessThanOrEqual(5)
  expect(await decoder.allToJson([record(9, 2)])).toEqual([undefined])
})

it('records whose JSON is too long for one job all arrive', async () => {
  const { workers, register } = await setUp()
  const symbol = 'S'.repeat(100_000)
  await register({ type: 'enum', name: 'E', symbols: ['A', symbol] })
  const list = Array.from({ length: 120 }, (_, at) => Buffer.of(0, 0, 0, 0, 1, 2 * (at % 2)))
  const texts = await workers.decoder().allToJson(list)
  const wanted = (at: number) => (at % 2 === 0 ? '"A"' : `"${symbol}"`)
  expect(texts.map((text, at) => text?.toString() === wanted(at))).toEqual(Array(120).fill(true))
})
