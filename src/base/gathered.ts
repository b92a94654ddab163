/** Merges the lists of each key into a set. A client may send a key any number of times. */
export function gatherByKey<Key, Value>(
  lists: Iterable<readonly [key: Key, values: readonly Value[]]>,
): Map<Key, Set<Value>> {
  const sets = new Map<Key, Set<Value>>()
  for (const [key, values] of lists) {
    const set = sets.getOrInsertComputed(key, () => new Set())
    for (const value of values) set.add(value)
  }
  return sets
}
