/**
 * Leaves out entries that ask for all offsets of the same group again. A request of 400 KB could
 * otherwise ask 50,000 times for thousands of offsets, and the response would exceed the memory.
 */
export function withoutRepeats<
  Group extends { readonly groupId: string; readonly topics: readonly unknown[] | null },
>(groups: readonly Group[]): readonly Group[] {
  const complete = new Set<string>()
  return groups.filter(({ groupId, topics }) => {
    if (topics !== null) return true
    const isFirst = !complete.has(groupId)
    complete.add(groupId)
    return isFirst
  })
}
