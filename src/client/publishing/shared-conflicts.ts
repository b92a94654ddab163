import {
  conflictIn,
  conflictMessage,
  EXPECTED_OFFSET_HEADER,
} from '../../records/expected-offset.ts'
import type { BrokerError } from '../broker-error.ts'
import { ConflictError, keyOf } from '../refused-records.ts'
import { unitOf } from './atomic-groups.ts'
import type { PendingRecord } from './publication.ts'

export interface Verdicts {
  /** The errors of the records that fail, by position in the batch. */
  readonly refused: ReadonlyMap<number, BrokerError>
  /**
   * The records (as `unitOf` groups them) that conflict only with another record of the batch. They
   * are sent again after the others, so that the broker reports the winner's real offset.
   */
  readonly undecided: ReadonlySet<object>
}

const WITH_ITSELF = `conflict: an earlier record of the same request has this key; give ${EXPECTED_OFFSET_HEADER} to the first only, and the others are stored with it`

/**
 * Decides what the errors of a shared batch mean for its callers. A broker compares an expected
 * offset with the earlier records of the batch too, and has stored none of them. A conflict with
 * such a record of another caller may never come true, and names an offset that does not exist.
 */
export function verdictsOn(
  entries: readonly PendingRecord[],
  named: ReadonlyMap<number, BrokerError>,
): Verdicts {
  if (![...named.values()].some((error) => error instanceof ConflictError)) {
    return { refused: named, undecided: new Set() }
  }
  /** For each unit (see `unitOf`), the earlier unit of the batch with which it conflicts. */
  const winners = new Map<object, object>()
  const refused = new Map<number, BrokerError>()
  /** For each key, the unit whose record the broker has treated as the key's latest. */
  const lastWriters = new Map<string | undefined, object>()
  /** For each key, the offset of its latest record in the log. */
  const currentOffsets = new Map<string | undefined, number>()
  const judged = new Set<object>()
  for (const [position, entry] of entries.entries()) {
    const [key, unit, error] = [keyOf(entry), unitOf(entry), named.get(position)]
    if (error === undefined) lastWriters.set(key, unit)
    if (error === undefined || judged.has(unit)) continue
    judged.add(unit)
    const { expectedOffset, currentOffset } = conflictIn(error.message) ?? {}
    const [writer, inLog] = [lastWriters.get(key), currentOffsets.get(key)]
    if (expectedOffset === undefined || writer === undefined) {
      if (currentOffset !== undefined) currentOffsets.set(key, currentOffset)
      refused.set(position, error)
    } else if (writer === unit) refused.set(position, new ConflictError(WITH_ITSELF, undefined))
    else if (inLog === undefined || inLog === expectedOffset) winners.set(unit, writer)
    else refused.set(position, new ConflictError(conflictMessage(expectedOffset, inLog), inLog))
  }
  // If the earlier record of a conflict is refused, the later one may succeed, and keeps its place.
  const failed = new Set(entries.filter((_, position) => refused.has(position)).map(unitOf))
  const losers = [...winners].flatMap(([unit, winner]) => (failed.has(winner) ? [] : [unit]))
  return { refused, undecided: new Set(losers) }
}
