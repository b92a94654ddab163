import { gunzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { JsonObject } from '../../../../../src/base/json/json.ts'
import { type ObjectStore, ObjectStoreError } from '../../../../../src/env/object-store.ts'
import { FencedError, RetriableError } from '../../../../../src/services/connect/errors.ts'
import { byField, JSON_LINES, placeOf, recordAt, sinkOf, WITH_TOMBSTONES } from './sink-in-test.ts'

const END = 40

/** One worker's time with the connector. */
const run = fc.record({
  flushSize: fc.integer({ min: 1, max: 12 }),
  batchSize: fc.integer({ min: 1, max: 25 }),
  isGzip: fc.boolean(),
  field: fc.constantFrom(undefined, 'by2', 'by5'),
  maxOpenFiles: fc.integer({ min: 1, max: 6 }),
  /** How many writes succeed, of state and files. */
  writes: fc.nat(12),
  /** Whether a write of the state that fails has taken effect. */
  isStateStored: fc.boolean(),
  /** Whether the uploads that fail take effect at the very end, as those of a zombie do. */
  isZombie: fc.boolean(),
  commits: fc.boolean(),
  /** Offsets that compaction has removed before it starts. */
  compacted: fc.array(fc.nat(END), { maxLength: 3 }),
})

const LAST = { flushSize: 1, batchSize: 9, writes: Infinity, compacted: [] }

it('puts each record in exactly one file, whatever happens to the workers', async () => {
  const holds = async (
    runs: readonly (typeof run extends fc.Arbitrary<infer Run> ? Run : never)[],
    hasKeys: boolean,
  ) => {
    const objects = new Map<string, Buffer>()
    const late: [string, Buffer][] = []
    const removed = new Set<number>()
    let state: JsonObject | undefined
    let committed = 0
    let written = 0
    for (const now of [...runs, { ...runs[0]!, ...LAST }]) {
      let { writes } = now
      for (const offset of now.compacted) removed.add(offset)
      const store: Partial<ObjectStore> = {
        list: async () => ({ objects: [], folders: [], next: undefined }),
        readRange: async (key, at, length) => objects.get(key)?.subarray(at, at + length),
        async upload(key, source) {
          const succeeds = writes-- > 0
          const body = await source.read(0, source.sizeBytes)
          if (succeeds) return void objects.set(key, body)
          if (now.isZombie) late.push([key, body])
          throw new ObjectStoreError('unavailable', 'no answer')
        },
      }
      const config = {
        ...JSON_LINES,
        'flush.size': `${now.flushSize}`,
        's3.compression.type': now.isGzip ? 'gzip' : 'none',
        'behavior.on.null.values': 'ignore',
        'partitioner.max.open.files': `${now.maxOpenFiles}`,
        ...(now.field && byField(now.field)),
        ...(hasKeys && WITH_TOMBSTONES),
      }
      const sink = await sinkOf(config, {
        openStore: async () => store as ObjectStore,
        countWritten: (records) => {
          written += records
        },
        state: {
          read: ({ partition }) => (partition === 0 ? state : undefined),
          async write([entry]) {
            if (writes > 0 || now.isStateStored) state = entry![1]!
            if (writes-- <= 0) throw new FencedError('replaced')
          },
        },
      })
      const [start] = await sink.open([placeOf(0)], [{ ...placeOf(0), offset: committed }])
      try {
        for (let from = start!.offset; from < END; from += now.batchSize) {
          const next = Math.min(from + now.batchSize, END)
          const records = offsets(from, next)
            .filter((offset) => !removed.has(offset))
            .map(recordOf)
          const [stored] = await sink.put({ records, positions: [{ ...placeOf(0), offset: next }] })
          if (now.commits) committed = stored!.offset
        }
      } catch (error) {
        if (!(error instanceof FencedError || error instanceof RetriableError)) throw error
      }
    }
    const values = [...objects].filter(([key]) => !/\.(keys|headers)\./.test(key))
    const tombstones = [...objects].filter(([key]) => key.includes('tombstone'))
    expect(written).toBe([...values, ...tombstones].flatMap((file) => numbersIn(...file)).length)
    for (const all of [objects, new Map([...objects, ...late])]) {
      const expectOnce = (areKeys: boolean) => {
        const files = [...all].filter(([key]) => key.includes('.keys.') === areKeys)
        const found = files.flatMap(([key, body]) => numbersIn(key, body)).sort((a, b) => a - b)
        const expected = offsets(0, END).filter(
          (n) => (areKeys || !isTombstone(n)) && (!removed.has(n) || found.includes(n)),
        )
        expect(found).toEqual(expected)
      }
      expectOnce(false)
      if (hasKeys) expectOnce(true)
    }
  }
  await fc.assert(fc.property(fc.array(run, { minLength: 1, maxLength: 6 }), fc.boolean(), holds), {
    numRuns: Number(process.env['OTTLA_TEST_RUNS'] ?? 100),
  })
})

const isTombstone = (offset: number) => offset % 7 === 3

const offsets = (from: number, next: number) =>
  Array.from({ length: next - from }, (_, n) => from + n)

function recordOf(n: number) {
  const record = recordAt(n, JSON.stringify({ n, by2: n % 2, by5: (n >> 1) % 5 }))
  return { ...(isTombstone(n) ? recordAt(n, 'null') : record), key: record.value }
}

/** A record in the wrong folder gives NaN. */
function numbersIn(key: string, body: Buffer): number[] {
  const [, field, value] = /(by\d)=(\d)/.exec(key) ?? []
  return String(key.endsWith('.gz') ? gunzipSync(body) : body)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .map((row) => (field === undefined || `${row[field]}` === value ? row.n : Number.NaN))
}
