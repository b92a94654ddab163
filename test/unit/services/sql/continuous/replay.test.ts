// The rows depend on the topic alone, and lack no record that Flink's watermark would count.
import { expect, it, onTestFinished, vi } from 'vitest'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { SeededRandom } from '../../../../sim/seeded-random.ts'
import { DELAY_MS, type Event, KINDS, reference, scriptFor } from './reference.ts'
import { BOUNDED, clusterWith, printed, recordOf, rowsIn, started, store } from './with-query.ts'

const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const NAMES = ['tumble', 'hop', 'cumulate', 'session'] as const
const HOUR = 3_600_000
const script = (options = '') =>
  `SET 'ottla.max-ahead' = '20 s'; ${scriptFor(NAMES, options)} INSERT INTO copied SELECT id FROM events`

/** Each gives the time of a record after the start of its upload, from its index and step. */
const ORDERS: readonly ((index: number, stepMs: number, random: SeededRandom) => number)[] = [
  (index, stepMs) => index * stepMs,
  // Newest first, and shuffled.
  (index, stepMs) => (150 - index) * stepMs,
  (_, stepMs, random) => random.below(150) * stepMs,
  // A fast clock, and a backfill beside live traffic.
  (index, stepMs, random) => index * stepMs + (random.below(9) === 0 ? 2 * HOUR : 0),
  (index, stepMs) => index * stepMs - (index % 2) * HOUR,
  // A file that begins with its last record.
  (index, stepMs) => (index === 0 ? 300 : index) * stepMs,
]

function recordsOf(random: SeededRandom, partitionCount: number) {
  const records: { event: Event; partition: number; timestampMs: number }[] = []
  let startMs = Math.floor(Date.now() / HOUR) * HOUR - 48 * HOUR
  let timestampMs = startMs
  const add = (partition: number, ts: number) => {
    const event = { id: records.length, k: `k${random.below(3)}`, ts }
    records.push({ event, partition, timestampMs })
  }
  // Each input has a fast clock that only a suspect time survives.
  for (const afterMs of [0, HOUR, 1]) add(0, startMs + afterMs)
  for (let upload = 0; upload < 14; upload++) {
    const [order, stepMs] = [random.pick(ORDERS), random.pick([10, 250, 1_000])]
    const [partition, isLive] = [random.below(partitionCount), random.below(2) === 0]
    const count = random.pick([1, 3, 150, 150])
    for (let index = 0; index < count; index++) {
      if (isLive) timestampMs = Math.max(timestampMs, startMs + index * stepMs)
      add(partition, startMs + order(index, stepMs, random))
    }
    startMs += count * stepMs + random.pick([0, 0, 60_000, 3 * HOUR])
  }
  return records
}

async function resultsIn(client: KafkaClient) {
  const results: Record<string, string[]> = {}
  for (const topic of [...NAMES, 'late', 'copied']) {
    const rows = await rowsIn(client, topic)
    results[topic] = rows.map((row) => Object.values(row ?? {}).join(' ')).sort()
  }
  return results
}

/** Has an entry for each record in each window. Sessions may merge, so theirs lack the bounds. */
function countedIn(lines: readonly string[], name: string): string[] {
  return lines.flatMap((line) => {
    const [, start, end, ids = ''] = line.split(' ')
    return ids.split(',').map((id) => (name === 'session' ? id : `${start} ${end} ${id}`))
  })
}

it.each([SEED, SEED + 1, SEED + 2])(
  'live and in a replay the rows are the same, with all that Flink counts (seed %i)',
  { timeout: 120_000 },
  async (seed) => {
    const [random, partitionCount] = [new SeededRandom(seed), 1 + (seed % 3)]
    const records = recordsOf(random, partitionCount)
    const sent = records.map(({ event, partition, timestampMs }) => ({
      ...recordOf('events', event, partition),
      timestampMs,
    }))
    const live = await clusterWith({ events: partitionCount })
    const { clock } = live.world
    const [now, monotonicMs] = [clock.now.bind(clock), clock.monotonicMs.bind(clock)]
    let pausedMs = 0
    vi.spyOn(clock, 'now').mockImplementation(() => now() + pausedMs)
    vi.spyOn(clock, 'monotonicMs').mockImplementation(() => monotonicMs() + pausedMs)
    onTestFinished(() => void vi.restoreAllMocks())
    let run = started(live, script())
    await run.until(() => true)
    for (let end = 0, piece = 0; end < sent.length; piece++) {
      const first = end
      end = Math.min(sent.length, end + random.pick([1, 2, 40, 200]))
      await store(live, sent.slice(first, end))
      // A second run fences the first wherever that is, which loses its open transaction as a kill does.
      if (piece % 5 === 2) run = started(live, script())
      else if (random.below(3) === 0) continue
      await run.until(({ read }) => read === end)
      pausedMs += random.pick([0, 3_000, 10_000])
    }
    await run.stop()
    await printed(live, script(BOUNDED))
    const results = await resultsIn(live)

    const replay = await clusterWith({ events: partitionCount })
    await store(replay, sent)
    await printed(replay, script(BOUNDED))
    expect(results).toEqual(await resultsIn(replay))

    expect(results['copied']).toHaveLength(records.length)
    const partitions = Array.from({ length: partitionCount }, (_, index) =>
      records.filter(({ partition }) => partition === index).map(({ event }) => event),
    )
    for (const name of NAMES) {
      const ours = new Set(countedIn(results[name]!, name))
      const flinks = countedIn(reference(partitions, DELAY_MS, KINDS[name][1]).rows, name)
      expect(flinks.filter((each) => !ours.has(each))).toEqual([])
      expect(ours.size).toBeGreaterThan(flinks.length)
    }
  },
)
