import type { History, Key, SeenBatch } from '../history.ts'

/** The part of a transaction in one partition, as found in the final reading. */
export interface Run {
  readonly key: Key
  readonly producerId: number
  readonly firstOffset: number
  /** Infinity if there is no marker. */
  readonly markerOffset: number
  readonly end: 'commit' | 'abort' | 'none'
  readonly values: readonly string[]
}

/** All batches of the partitions that were read to the end, in offset order. */
export function finalLogs(history: History): Map<Key, SeenBatch[]> {
  const logs = new Map<Key, SeenBatch[]>()
  const polls = history.ok('poll').filter(({ phase }) => phase === 'final')
  for (const [key, ofKey] of Map.groupBy(polls, ({ key }) => key)) {
    const byOffset = new Map<number, SeenBatch>()
    for (const { batches, isolation } of ofKey) {
      if (isolation === 'committed') continue
      for (const batch of batches) byOffset.set(batch.baseOffset, batch)
    }
    logs.set(
      key,
      [...byOffset.values()].sort((a, b) => a.baseOffset - b.baseOffset),
    )
  }
  return logs
}

/** Returns the transactions that the markers delimit. */
export function runsOf(history: History): Run[] {
  const runs: Run[] = []
  for (const [key, batches] of finalLogs(history)) {
    const values = finalValues(history, key)
    const open = new Map<number, { firstOffset: number; values: string[] }>()
    for (const batch of batches) {
      const { producerId, baseOffset, lastOffset, marker, isTransactional } = batch
      if (marker !== undefined) {
        const run = open.get(producerId)
        open.delete(producerId)
        // A marker without a transaction only fences the producer.
        if (run === undefined) continue
        runs.push({ key, producerId, ...run, markerOffset: baseOffset, end: marker })
      } else if (isTransactional) {
        const run = open.get(producerId) ?? { firstOffset: baseOffset, values: [] }
        open.set(producerId, run)
        for (let offset = baseOffset; offset <= lastOffset; offset++) {
          const value = values.get(offset)
          if (value !== undefined) run.values.push(value)
        }
      }
    }
    for (const [producerId, run] of open) {
      runs.push({ key, producerId, ...run, markerOffset: Number.POSITIVE_INFINITY, end: 'none' })
    }
  }
  return runs
}

/** By partition and value. */
export function runsByValue(history: History): Map<string, Run> {
  const byValue = new Map<string, Run>()
  for (const run of runsOf(history)) {
    for (const value of run.values) byValue.set(`${run.key} ${value}`, run)
  }
  return byValue
}

function finalValues(history: History, key: Key): Map<number, string> {
  const values = new Map<number, string>()
  for (const poll of history.ok('poll')) {
    if (poll.key !== key || poll.phase !== 'final' || poll.isolation === 'committed') continue
    for (const { offset, value } of poll.records) values.set(offset, value)
  }
  return values
}
