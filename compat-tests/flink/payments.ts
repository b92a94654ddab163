import { SeededRandom } from '../../test/sim/seeded-random.ts'
import type { TextRecord } from './topics.ts'

/** Of the watermarks. */
export const DELAY_SECONDS = 5
export const PARTITIONS = 3

const START_MS = Date.UTC(2024, 1, 29, 23, 55)
const RECORDS = 1_500
const CARDS = 12
/** Longer than any window or session. */
const PAUSE_MS = 30 * 60_000

/**
 * The input of one seed. What is late in Flink depends on how it interleaves partitions and the
 * sides of a join, so each topic has only such disorder as gives one result.
 */
export interface Payments {
  /** One partition, with records that are behind by up to a minute, and unreadable ones. */
  readonly single: readonly TextRecord[]
  /** Several partitions, and nothing is behind the watermark. */
  readonly orderly: readonly TextRecord[]
  /** The same for `spread` and `refunds`. */
  readonly early: readonly TextRecord[]
  /** For the same topics once the first mark has come out: a fifth is for closed windows. */
  readonly later: readonly TextRecord[]
  /** The compacted topic, whose cards change their country, go and come back. */
  readonly cards: readonly TextRecord[]
  /** Moves its watermark past all payments, which wait for that unless the table is bounded. */
  readonly lastCard: TextRecord
}

/** Rows with these cards only tell how far a query has got. */
export const isSignal = (row: string) => /"(mark|push)-\d"/.test(row)

export function paymentsOf(seed: number): Payments {
  const random = new SeededRandom(seed)
  let lastId = 0
  const record = (topic: string, partition: number, card: string | null, ms: number) => {
    const id = ++lastId
    const amount = random.oneIn(15) ? null : random.between(1, 30_000) / 100
    const shop = { name: random.pick(['Bäckerei', "O'Neil", 'kiosk 7']), floor: random.below(3) }
    const fields = { id, card, amount, items: random.between(1, 9), shop, ts: written(ms, random) }
    return { topic, partition, value: JSON.stringify(fields) }
  }
  /** Times are multiples of 250 ms, or just before one, so that many are on a boundary. */
  const stream = (topic: string, partitions: number, startMs: number, behind: () => number) => {
    let nowMs = startMs
    return Array.from({ length: RECORDS }, () => {
      nowMs += 250 * (random.oneIn(100) ? random.below(200) : random.below(4))
      const card = random.oneIn(40) ? null : `card-${random.below(CARDS)}`
      const ms = nowMs - behind() - (random.oneIn(8) ? 1 : 0)
      return record(topic, random.below(partitions), card, ms)
    })
  }
  /** Each partition gets a mark, and then a record that closes its windows. */
  const ending = (topic: string, partitions: number, phase: number) =>
    Array.from({ length: partitions }, (_, partition) => [
      record(topic, partition, `mark-${phase}`, START_MS + (4 * phase - 2) * PAUSE_MS),
      record(topic, partition, `push-${phase}`, START_MS + (4 * phase - 1) * PAUSE_MS),
    ]).flat()
  const inTime = () => 250 * random.below(4 * DELAY_SECONDS - 1)
  const anyhow = () => (random.oneIn(4) ? 250 * random.below(240) : inTime())
  const forClosed = () => inTime() + (random.oneIn(5) ? 4 * PAUSE_MS : 0)
  const phase = (number: number, behind: () => number) =>
    interleaved(
      ['spread', 'refunds'].map((topic) => [
        ...stream(topic, PARTITIONS, START_MS + 4 * (number - 1) * PAUSE_MS, behind),
        ...ending(topic, PARTITIONS, number),
      ]),
    )
  const single = stream('single', 1, START_MS, anyhow)
  for (const value of ['{"id":', 'no JSON', '{"id":0,"card":"card-0"}', '{"ts":"soon"}']) {
    single.splice(random.below(RECORDS), 0, { topic: 'single', partition: 0, value })
  }
  return {
    single: [...single, ...ending('single', 1, 2)],
    orderly: [
      ...stream('orderly', PARTITIONS, START_MS, inTime),
      ...ending('orderly', PARTITIONS, 2),
    ],
    early: phase(1, inTime),
    later: phase(2, forClosed),
    cards: versions(random),
    lastCard: version('push-2', START_MS + 8 * PAUSE_MS, 'DE'),
  }
}

/** In each of the forms that Ottla reads. */
function written(ms: number, random: SeededRandom): string | number {
  const iso = (shiftMs: number) => new Date(ms + shiftMs).toISOString()
  return random.pick([
    ms,
    iso(0),
    iso(0).slice(0, -1),
    iso(0).slice(0, -1).replace('T', ' '),
    iso(-3.5 * 3_600_000).replace('Z', '-03:30'),
  ])
}

function version(key: string, timestampMs: number, country: string | null): TextRecord {
  const value = country && JSON.stringify({ card: key, country })
  return { topic: 'cards', partition: 0, key, value, timestampMs }
}

function versions(random: SeededRandom): TextRecord[] {
  const changes = Array.from({ length: 60 }, (_, index) => {
    const [card, ms] = [`card-${random.below(CARDS - 1)}`, START_MS + (index - 10) * 15_000]
    const change = version(card, ms, random.pick(['DE', 'FR', 'NP', 'US']))
    // Flink gives a tombstone the time of the version before it, so that has the same time here.
    return random.oneIn(6) ? [change, version(card, ms, null)] : [change]
  }).flat()
  const always = ['mark-1', 'mark-2'].map((key) => version(key, START_MS - PAUSE_MS, 'DE'))
  return [...always, ...changes]
}

function interleaved(lists: readonly (readonly TextRecord[])[]): TextRecord[] {
  return (lists[0] ?? []).flatMap((_, index) => lists.map((list) => list[index]!))
}
