/**
 * Runs `work` for all items, at most `atOnce` at a time. After a failure no more are begun, and it
 * rejects when the others have ended.
 */
export async function sideBySide<Item>(
  items: Iterable<Item>,
  atOnce: number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  // An error closes the generator, so that the other workers end too.
  const rest = (function* () {
    yield* items
  })()
  const worker = async () => {
    for (const item of rest) await work(item)
  }
  for (const ended of await Promise.allSettled(Array.from({ length: atOnce }, worker))) {
    if (ended.status === 'rejected') throw ended.reason
  }
}
