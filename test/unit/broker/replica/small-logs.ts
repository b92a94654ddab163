import type { FetchedLog, OwnLog } from '../../../../src/broker/replica/leader/log-relation.ts'

// A log is written as the epochs of its records: '112' has two records of epoch 1, and one of
// epoch 2. The letters a, b and c are the epochs 1, 2 and 3 of another history, and '-' is deleted.

const EPOCHS = ['1', '2', '3']
const MAX_RECORDS = 4

export function epochsOf(log: string) {
  return [...log].flatMap((mark, startOffset) => {
    const epoch = 'abc'.indexOf(mark) + 1 || Number(mark)
    const isFirst = mark !== '-' && mark !== log[startOffset - 1]
    return isFirst ? { epoch, startOffset, id: mark.charCodeAt(0) } : []
  })
}

export function ownLog(log: string, highWatermark = 0, more: Partial<OwnLog> = {}): OwnLog {
  const offsets = { logStartOffset: log.lastIndexOf('-') + 1, highWatermark }
  const ends = { intactEnd: log.length, logEndOffset: log.length, damage: [] }
  return { leaderEpoch: 5, isCompacted: false, epochs: epochsOf(log), ...offsets, ...ends, ...more }
}

export function fetchedLog(log: string, highWatermark = 0, more: Partial<FetchedLog> = {}) {
  const recentEpochs = epochsOf(log)
  const { epoch: lastFetchedEpoch = -1, id: lastFetchedEpochId = 0 } = recentEpochs.at(-1) ?? {}
  const offsets = { logStartOffset: log.lastIndexOf('-') + 1, fetchOffset: log.length }
  return { ...offsets, highWatermark, lastFetchedEpoch, lastFetchedEpochId, recentEpochs, ...more }
}

export function sharedLength(one: string, other: string): number {
  let length = 0
  while (length < one.length && one[length] === other[length]) length++
  return length
}

/** Returns all logs of up to three epochs and four records. */
export function allLogs(): string[] {
  const logs = ['']
  for (const log of logs) {
    const epochs = EPOCHS.filter((epoch) => log.length < MAX_RECORDS && epoch >= log.slice(-1))
    logs.push(...epochs.map((epoch) => log + epoch))
  }
  return logs
}

/** Reports whether two logs can be of one history, in which each epoch has one beginning. */
export function areRelated(one: string, other: string): boolean {
  const shared = EPOCHS.filter((epoch) => one.includes(epoch) && other.includes(epoch))
  return shared.every((epoch) => sharedLength(one, other) > one.indexOf(epoch))
}

/** Yields the logs that three replicas can have. */
export function* allTriples(): Generator<readonly [string, string, string]> {
  const logs = allLogs()
  for (const first of logs) {
    const fitting = logs.filter((log) => areRelated(first, log))
    for (const second of fitting) {
      for (const third of fitting) if (areRelated(second, third)) yield [first, second, third]
    }
  }
}
