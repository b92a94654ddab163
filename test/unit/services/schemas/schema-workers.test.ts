import { expect, it, onTestFinished } from 'vitest'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import type { StartWorker } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { startWorker } from '../../../../src/env/node/process/worker-process.ts'
import type { SchemaSource } from '../../../../src/services/schemas/schema-source.ts'
import {
  SchemaWorkers,
  type WorkerLimits,
} from '../../../../src/services/schemas/schema-workers.ts'
import { turns } from '../../manual-clock.ts'

const HOUR_MS = 3_600_000
const ENDLESS = '"endless"'

const avro = (schema: string): SchemaSource => ({
  key: schema,
  schemaType: 'AVRO',
  schema,
  references: [],
})

/** Real workers, which never get the jobs for `ENDLESS`, and so never answer them. */
function setUp(limits: Partial<WorkerLimits> = {}) {
  const clock = new ControllableClock(new NodeClock())
  const counts = { running: 0, endless: 0, processorWaitMs: 0 }
  const start: StartWorker = (script, options) => {
    const worker = startWorker(script, options)
    counts.running++
    return {
      ...worker,
      tell: (job) => {
        if (Reflect.get(job, 'source').schema === ENDLESS) counts.endless++
        else worker.tell(job)
      },
      processorWaitMs: () => counts.processorWaitMs,
      end: () => {
        counts.running--
        worker.end()
      },
    }
  }
  const workers = new SchemaWorkers(clock, start, { timeMs: HOUR_MS, ...limits })
  onTestFinished(() => workers.close())
  /** Resolves to the canonical text, or to the message of the refusal. */
  const describe = (source: SchemaSource, client: string) =>
    workers.run('describe', { source, isNormalizing: false }, client).then(
      ({ text }) => text,
      (error: Error) => error.message,
    )
  return { clock, counts, workers, describe }
}

it('refuses a job at the limit of time, and runs the next one', async () => {
  const { clock, counts, describe } = setUp()
  expect(counts.running).toBe(0)
  const first = describe(avro(ENDLESS), 'a')
  void describe(avro(ENDLESS), 'a')
  const results = [first, describe(avro(' "int"'), 'a')]
  await expect.poll(() => counts.endless).toBe(1)
  await clock.advance(HOUR_MS)
  expect(await Promise.all(results)).toEqual([`the limit of ${HOUR_MS} ms`, '"int"'])
  expect(counts.endless, 'the smaller job has overtaken the second').toBe(2)
  await clock.advance(HOUR_MS)
  await expect.poll(() => counts.running).toBe(0)
  expect(await describe(avro('"long"'), 'a')).toBe('"long"')
  await clock.advance(60_000)
  expect(counts.running, 'an idle worker ends').toBe(0)
})

it('does not charge a job for the time in which its worker has waited for a processor', async () => {
  const { clock, counts, describe } = setUp()
  counts.processorWaitMs = 5 * HOUR_MS
  const result = describe(avro(ENDLESS), 'a')
  await expect.poll(() => counts.endless).toBe(1)
  counts.processorWaitMs += HOUR_MS / 2
  await clock.advance(HOUR_MS)
  await turns()
  expect(counts.running).toBe(1)
  await clock.advance(HOUR_MS / 2)
  expect(await result).toBe(`the limit of ${HOUR_MS} ms`)
})

it('keeps one worker once it has warmed up', async () => {
  const { clock, counts, workers, describe } = setUp()
  await workers.warmUp()
  expect(counts.running).toBe(1)
  await Promise.all([describe(avro('"int"'), 'a'), describe(avro('"long"'), 'b')])
  expect(counts.running).toBe(2)
  await clock.advance(HOUR_MS)
  expect(counts.running).toBe(1)
})

it('refuses a job at the limit of memory, and runs the next one', async () => {
  const { describe } = setUp({ heapMegabytes: 16 })
  const references = Array.from({ length: 200_000 }, (_, at) => ({
    name: `${at}`,
    schema: `"${at}"`.padEnd(100),
  }))
  const large = { ...avro('"int"'), references }
  expect(await describe(large, 'a')).toBe('the limit of 16 MB of memory')
  expect(await describe(avro('"long"'), 'a')).toBe('"long"')
})

it('a stream of records does not keep a large schema of the same client waiting', async () => {
  const { workers, describe } = setUp()
  const order: string[] = []
  const job = { source: avro('"int"'), data: Buffer.of(0, 0, 0, 0, 1, 2), lengths: [6] }
  const decode = () => workers.run('decode', job, 'a').then(() => order.push('record'))
  const large = () => describe(avro('"long"'.padEnd(100)), 'a').then(() => order.push('schema'))
  await Promise.all([decode(), large(), decode()])
  expect(order).toEqual(['record', 'schema', 'record'])
})

it('serves other clients and reads while jobs take long, and bounds the queue', async () => {
  const { clock, counts, workers, describe } = setUp({ waitingPerClient: 2, waiting: 4 })
  const slow = (client: string) => describe(avro(ENDLESS), client)
  const ofA = [slow('a'), slow('a'), slow('a')]
  expect(await slow('a')).toMatch(/^2 schemas of this client are waiting/)
  expect(await describe(avro('"int"'), 'b')).toBe('"int"')

  void slow('b')
  const source = { ...avro('message M {}'), schemaType: 'PROTOBUF' } as const
  expect(await workers.run('convert', { source, isSerialized: true }, 'a')).toMatch(/^[\w+/]+=*$/)

  const ofC = describe(avro('"long"'), 'c')
  void slow('b')
  expect(await slow('d')).toMatch(/^4 schemas are waiting/)
  await expect.poll(() => counts.endless).toBe(2)
  await clock.advance(HOUR_MS)
  expect(await ofC, 'it comes before the jobs that have waited longer').toBe('"long"')

  workers.close()
  expect(await ofA[2]).toBe('The service is stopping')
  expect(counts.running).toBe(0)
})
