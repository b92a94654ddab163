// npx tsx bench/verification.ts CHECKOUT [ROUNDS] [WORD]
//
// What it costs to verify batches and to scrub, beside the build in another checkout. Both take
// turns, in alternating order. WORD chooses the rows that have it in their name.
import { resolve } from 'node:path'
import { consumeInC, produceInC } from './librdkafka.ts'
import type { Target } from './load.ts'
import { median, pause, processorMs, warmPageCache } from './measuring.ts'
import { generate, startOttla } from './processes.ts'

const [, , checkout, roundsText = '5', word = ''] = process.argv
if (checkout === undefined) throw new Error('expected the folder of a built checkout')
const mains = [undefined, resolve(checkout, 'dist/main.js')] as const

const RECORD_BYTES = 1024
const COUNT = 600_000
const SECONDS = 10
/** After this time, a batch is no longer trusted. */
const AGED_MS = 1_500
const NO_SYNCS = { 'ottla.flush.policy': 'os' }
/** The first pass begins soon, and has sealed segments to read. */
const SCRUBBING = { 'log.initial.task.delay.ms': '6000', 'log.segment.bytes': `${16 << 20}` }

interface Row {
  readonly name: string
  readonly settings: Readonly<Record<string, string>>
  readonly measure: (target: Target) => Promise<number>
}

function produce({ host, port, topic }: Target, batchBytes: number): Promise<number> {
  const settings = { 'linger.ms': '5', 'batch.size': `${batchBytes}` }
  const load = { topic, recordBytes: RECORD_BYTES, count: COUNT, acks: 1, settings }
  return produceInC(`${host}:${port}`, load)
}

function consume({ host, port, topic }: Target): Promise<number> {
  // With its default, librdkafka pauses for a second whenever its queue is full.
  const settings = { 'queued.min.messages': `${COUNT}`, 'queued.max.messages.kbytes': '2097151' }
  return consumeInC(`${host}:${port}`, { topic, partitions: 1, count: COUNT, settings })
}

function fill(target: Target, records: number): Promise<unknown> {
  const shape = { records, recordBytes: RECORD_BYTES, acks: 1, megabytes: 200 }
  return generate({ ...target, ...shape, kind: 'fill' })
}

function consumerRows(batches: string, batchBytes: number): Row[] {
  return [
    {
      name: `librdkafka at the end, batches of ${batches}: records/s`,
      settings: NO_SYNCS,
      measure: async (target) =>
        (await Promise.all([consume(target), produce(target, batchBytes)]))[0],
    },
    {
      name: `librdkafka from the start, batches of ${batches}: records/s`,
      settings: NO_SYNCS,
      measure: async (target) => {
        await produce(target, batchBytes)
        await pause(AGED_MS)
        return consume(target)
      },
    },
  ]
}

/** Resolves when the first pass of the scrub has begun, with 50 s of work before it. */
async function untilScrubbing(target: Target): Promise<void> {
  await Promise.all([fill(target, 16), pause(7_000)])
}

const rows: readonly Row[] = [
  ...consumerRows('16 KB', 16_384),
  ...consumerRows('1 MB', 1_000_000),
  {
    name: 'a client that only receives, from the start: MB/s',
    settings: NO_SYNCS,
    measure: async (target) => {
      await fill(target, 100)
      const load = { kind: 'fetch', connections: 1, maxBytes: 1 << 20, seconds: 2 } as const
      return (await generate({ ...target, ...load })).megabytesPerSecond!
    },
  },
  {
    name: 'scrub of an idle node: % of a core',
    settings: SCRUBBING,
    measure: async (target) => {
      await untilScrubbing(target)
      const beforeMs = processorMs(target.pid)
      await pause(SECONDS * 1000)
      return (processorMs(target.pid) - beforeMs) / (SECONDS * 10)
    },
  },
  {
    name: 'scrub beside 1,000 synced requests a second: p99 in µs',
    settings: SCRUBBING,
    measure: async (target) => {
      await untilScrubbing(target)
      const shape = { records: 1, recordBytes: RECORD_BYTES, acks: -1, seconds: SECONDS }
      return (await generate({ ...target, ...shape, kind: 'open', connections: 4, rate: 1000 }))
        .p99Us!
    },
  },
]

async function turn({ settings, measure }: Row, main: string | undefined): Promise<number> {
  warmPageCache()
  const server = await startOttla({ settings, main })
  try {
    const { host, port, pid } = server
    const target = { host, port, pid, topic: 'bench', partitions: 1 }
    await generate({ ...target, kind: 'create-topic' })
    return await measure(target)
  } finally {
    await server.stop()
  }
}

console.log(
  '| figure | this build | the other | ratio | its range |\n| --- | ---: | ---: | ---: | --- |',
)
for (const row of rows.filter(({ name }) => name.includes(word))) {
  const pairs: number[][] = []
  for (let round = 0; round < Number(roundsText); round++) {
    const pair: number[] = []
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) pair[side] = await turn(row, mains[side])
    pairs.push(pair)
  }
  const figures = [0, 1].map((side) => median(pairs.map((pair) => pair[side]!)).toFixed(1))
  const ratios = pairs.map(([own, other]) => own! / other!)
  const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`
  console.log(`| ${row.name} | ${figures.join(' | ')} | ${median(ratios).toFixed(2)} | ${range} |`)
}
