import { conditionalKeys, errorOfCompanion, keyOf } from '../refused-records.ts'
import type { PendingRecord, Publication } from './publication.ts'

// Groups the records of a call that are stored all or none. A caller cannot know the offsets
// between its events of one key, so only the first has an expected offset, and the others go in its
// batch.

/** Sets `group` on the records of one call that must be stored all or none. */
export function formGroups({ entries, asBatch }: Publication): void {
  if (entries.length < 2) return
  if (asBatch !== undefined) {
    for (const entry of entries) entry.group = entries
    return
  }
  const keys = conditionalKeys(entries)
  if (keys.size === 0) return
  for (const [key, group] of Map.groupBy(entries, keyOf)) {
    if (key === undefined || group.length < 2 || !keys.has(key)) continue
    for (const entry of group) entry.group = group
  }
}

/** Returns an object that is the same for all records that are stored together or not at all. */
export function unitOf(entry: PendingRecord): object {
  return entry.group ?? entry
}

/**
 * Returns 1 if the record begins an all-or-none group, -1 if it ends one, and else 0. A batch may
 * end only where the results sum to 0.
 */
export function opensGroup(entry: PendingRecord): number {
  if (entry.group?.[0] === entry) return 1
  return entry.group?.at(-1) === entry ? -1 : 0
}

/**
 * Halves a batch without splitting an all-or-none group, keeping the order if possible. Returns
 * undefined if the batch cannot be divided.
 */
export function halvesOf(
  entries: readonly PendingRecord[],
): readonly [readonly PendingRecord[], readonly PendingRecord[]] | undefined {
  const middle = entries.length / 2
  let [open, cut] = [0, 0]
  for (const [position, entry] of entries.entries()) {
    if (open === 0 && Math.abs(position - middle) <= Math.abs(cut - middle)) cut = position
    open += opensGroup(entry)
  }
  if (cut > 0) return [entries.slice(0, cut), entries.slice(cut)]
  const units = [...new Set(entries.map(unitOf))]
  if (units.length < 2) return undefined
  const first = new Set(units.slice(0, Math.ceil(units.length / 2)))
  const isFirst = (entry: PendingRecord) => first.has(unitOf(entry))
  return [entries.filter(isFirst), entries.filter((entry) => !isFirst(entry))]
}

/**
 * Fails the records for which `errorOf` has an error, with the others of their groups, and returns
 * the rest. None of them may have been stored by an earlier attempt.
 */
export function withoutRefused(
  entries: readonly PendingRecord[],
  errorOf: (entry: PendingRecord, position: number) => Error | undefined,
): readonly PendingRecord[] {
  const errors = entries.map(errorOf)
  const ofGroups = new Map<object, Error>()
  for (const [position, { group, publication }] of entries.entries()) {
    const error = errors[position]
    if (!error || !group || ofGroups.has(group)) continue
    ofGroups.set(group, publication.asBatch ? error : errorOfCompanion(error))
  }
  return entries.filter(({ group, publication, index }, position) => {
    const error = errors[position] ?? (group && ofGroups.get(group))
    if (error !== undefined) publication.settle(index, error)
    return error === undefined
  })
}
