// What a rolling restart did to one client, from its reports and from what the cluster has stored.
import type { StockConsumer } from '../chaos/consumers.ts'
import { KEYS, type StockProducer } from '../chaos/producers.ts'

export interface Figures {
  readonly records: number
  /** Records that were acknowledged but not stored, or stored but not delivered. */
  readonly lost: number
  readonly doubled: number
  /** Records that came for the first time behind a later one of their key or partition. */
  readonly reordered: number
  /** One for each record that a producer failed to send, and for each failure of a consumer. */
  readonly errors: readonly string[]
  /** The longest time from a producer's send to its outcome, or to the delivery. */
  readonly pauseMs: number
}

export interface Stored {
  readonly partition: number
  readonly offset: number
  readonly value: string
}

export const placeOf = ({ partition, offset }: Omit<Stored, 'value'>) => `${partition}:${offset}`

/** Counts in a sequence of numbers, which should rise within each lane. */
function disorderOf(sequence: readonly (readonly [lane: number, number: number])[]) {
  const seen = new Set<string>()
  const highest = new Map<number, number>()
  let reordered = 0
  for (const [lane, number] of sequence) {
    const before = highest.get(lane) ?? -1
    if (!seen.has(`${lane}:${number}`) && number < before) reordered++
    seen.add(`${lane}:${number}`)
    highest.set(lane, Math.max(before, number))
  }
  return { doubled: sequence.length - seen.size, reordered }
}

const longest = (times: readonly number[]) => times.reduce((most, ms) => Math.max(most, ms), 0)

export function ofProducer(
  { outcomes, error }: Pick<StockProducer, 'outcomes' | 'error'>,
  stored: readonly Stored[],
  sinceMs: number,
): Figures {
  const numbers = stored.map(({ value }) => Number(value))
  const written = new Set(outcomes.flatMap((each) => (each.error === undefined ? each.number : [])))
  const counted = outcomes.filter(({ atMs }) => atMs >= sinceMs)
  return {
    records: counted.length,
    lost: written.difference(new Set(numbers)).size,
    ...disorderOf(numbers.map((number) => [number % KEYS, number])),
    errors: [...counted, { error }].flatMap((each) => each.error ?? []),
    pauseMs: longest(counted.map(({ tookMs }) => tookMs)),
  }
}

export function ofConsumer(
  records: StockConsumer['records'],
  errors: readonly string[],
  writtenAtMs: ReadonlyMap<string, number>,
  sinceMs: number,
): Figures {
  const firstAtMs = new Map(records.toReversed().map((each) => [placeOf(each), each.atMs]))
  const counted = [...writtenAtMs].filter(([, atMs]) => atMs >= sinceMs)
  return {
    records: counted.length,
    lost: new Set(writtenAtMs.keys()).difference(firstAtMs).size,
    ...disorderOf(records.map(({ partition, offset }) => [partition, offset])),
    errors,
    pauseMs: longest(counted.map(([place, atMs]) => (firstAtMs.get(place) ?? atMs) - atMs)),
  }
}
