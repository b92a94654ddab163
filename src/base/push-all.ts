/** Appends any number of items. `push(...items)` overflows the stack at about 120,000. */
export function pushAll<Item>(list: Item[], items: Iterable<Item>): void {
  for (const item of items) list.push(item)
}
