import { logOf } from '../history.ts'
import type { Check } from './check.ts'

export const ackedSurvivesCrashes: Check = {
  name: 'acked-is-durable',
  promise:
    'after a crash, the end offset is above all records acknowledged with acks=all and all records read',
  find(history) {
    const found: string[] = []
    const ends = Map.groupBy(history.ok('latest'), logOf)
    for (const crash of history.of('crash')) {
      const needed = new Map<string, number>()
      const need = (log: string, end: number) =>
        needed.set(log, Math.max(end, needed.get(log) ?? 0))
      for (const operation of history.operations) {
        if (operation.index >= crash.index) break
        if (operation.outcome !== 'ok') continue
        const log = 'key' in operation ? logOf(operation) : ''
        if (operation.action === 'send' && history.isOwed(operation)) {
          need(log, operation.baseOffset + operation.values.length)
        }
        const last = operation.action === 'poll' ? operation.records.at(-1) : undefined
        if (last !== undefined) need(log, last.offset + 1)
      }
      for (const [log, end] of needed) {
        const look = ends.get(log)?.find(({ index }) => index > crash.index)
        if (look === undefined || look.offset >= end) continue
        found.push(`${log}: ends at ${look.offset} after crash ${crash.index}, had ${end}`)
      }
    }
    return found
  },
}
