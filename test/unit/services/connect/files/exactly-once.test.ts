import { gunzipSync } from 'node:zlib'
import fc from 'fast-check'
import { expect, it } from 'vitest'
import type { JsonObject } from '../../../../../src/base/json/json.ts'
import { type ObjectStore, ObjectStoreError } from '../../../../../src/env/object-store.ts'
import { FencedError, RetriableError } from '../../../../../src/services/connect/errors.ts'
import { JSON_LINES, placeOf, recordAt, sinkOf } from './sink-in-test.ts'

const END = 40

/** One worker's time with the connector. */
const run = fc.record({
  flushSize: fc.integer({ min: 1, max: 12 }),
  batchSize: fc.integer({ min: 1, max: 25 }),
  isGzip: fc.boolean(),
  /** How many writes succeed, of state and files. */
  writes: fc.nat(6),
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
  ) => {
    const objects = new Map<string, Buffer>()
    const late: [string, Buffer][] = []
    const removed = new Set<number>()
    let state: JsonObject | undefined
    let committed = 0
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
      }
      const sink = await sinkOf(config, {
        openStore: async () => store as ObjectStore,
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
            .map((offset) => recordAt(offset, isTombstone(offset) ? 'null' : `${offset}`))
          const [stored] = await sink.put({ records, positions: [{ ...placeOf(0), offset: next }] })
          if (now.commits) committed = stored!.offset
        }
      } catch (error) {
        if (!(error instanceof FencedError || error instanceof RetriableError)) throw error
      }
    }
    for (const all of [objects, new Map([...objects, ...late])]) {
      const found = [...all].flatMap(([key, body]) => numbersIn(key, body)).sort((a, b) => a - b)
      const expected = offsets(0, END).filter(
        (offset) => !isTombstone(offset) && (!removed.has(offset) || found.includes(offset)),
      )
      expect(found).toEqual(expected)
    }
  }
  await fc.assert(fc.asyncProperty(fc.array(run, { minLength: 1, maxLength: 6 }), holds), {
    numRuns: Number(process.env['OTTLA_TEST_RUNS'] ?? 100),
  })
})

const isTombstone = (offset: number) => offset % 7 === 3

const offsets = (from: number, next: number) =>
  Array.from({ length: next - from }, (_, n) => from + n)

function numbersIn(key: string, body: Buffer): number[] {
  return String(key.endsWith('.gz') ? gunzipSync(body) : body)
    .trim()
    .split('\n')
    .map(Number)
}
