/** A list sorts its items by their first member, which is their key. */
type Item = readonly [string | number, ...unknown[]]

/** Sorted items, split into short arrays so that a change is cheap. It is stored as JSON. */
export type SortedList<Of extends Item> = Of[][]

const MAX_RUN = 256
/** V8 reserves room for many more items when an array grows, which short lists cannot afford. */
const COPIED_RUN = 8

/** Adds an item after those with the same key. */
export function insert<Of extends Item>(list: SortedList<Of>, item: Of): void {
  const at = runOf(list, item[0], true)
  const run = list[at]!
  // Most items come in the order of time.
  const isLast = run.length === 0 || run[run.length - 1]![0] <= item[0]
  const index = isLast ? run.length : indexIn(run, item[0], true)
  if (run.length < COPIED_RUN) list[at] = run.toSpliced(index, 0, item)
  else if (isLast) run.push(item)
  else run.splice(index, 0, item)
  if (run.length > MAX_RUN) list.splice(at + 1, 0, run.splice(MAX_RUN / 2))
}

export function emptyList<Of extends Item>(): SortedList<Of> {
  return [[]]
}

/** Returns the first item with this key. */
export function find<Of extends Item>(list: SortedList<Of>, key: Of[0]): Of | undefined {
  const run = list[runOf(list, key, false)]!
  const item = run[indexIn(run, key, false)]
  return item?.[0] === key ? item : undefined
}

/** Removes the first item with this key, and returns it. */
export function remove<Of extends Item>(list: SortedList<Of>, key: Of[0]): Of | undefined {
  const at = runOf(list, key, false)
  const run = list[at]!
  const index = indexIn(run, key, false)
  const item = run[index]
  if (item?.[0] !== key) return undefined
  run.splice(index, 1)
  if (run.length === 0 && list.length > 1) list.splice(at, 1)
  return item
}

/** Removes the first item and returns it, unless its key is above `upTo`. */
export function takeFirst<Of extends Item>(list: SortedList<Of>, upTo: Of[0]): Of | undefined {
  const run = list[0]!
  if (run.length === 0 || run[0]![0] > upTo) return undefined
  if (run.length === 1 && list.length > 1) list.shift()
  return run.shift()
}

export function itemAt<Of extends Item>(list: SortedList<Of>, index: number): Of | undefined {
  let rest = index
  for (const run of list) {
    if (rest < run.length) return run[rest]
    rest -= run.length
  }
  return undefined
}

export function lastOf<Of extends Item>(list: SortedList<Of>): Of | undefined {
  return list.at(-1)?.at(-1)
}

/** Visits the items from a key on, until `visit` returns false. It must not change the list. */
export function scan<Of extends Item>(
  list: SortedList<Of>,
  from: Of[0],
  visit: (item: Of) => boolean,
): void {
  let at = runOf(list, from, false)
  for (let index = indexIn(list[at]!, from, false); at < list.length; at++, index = 0) {
    for (const run = list[at]!; index < run.length; index++) if (!visit(run[index]!)) return
  }
}

/** Texts, each with how often it occurs. A join notes how many have outlived their partners. */
export type Multiset = SortedList<[text: string, count: number, widowed?: number]>

/** Adds or removes one occurrence. Returns the new count, or -1 if there was none to remove. */
export function recount(set: Multiset, text: string, weight: number): number {
  const item = find(set, text)
  const count = (item?.[1] ?? 0) + weight
  if (count === 0) remove(set, text)
  else if (item !== undefined) item[1] = count
  else if (count > 0) insert(set, [text, count])
  return count
}

function runOf(list: SortedList<Item>, key: Item[0], isAfter: boolean): number {
  let low = 0
  for (let high = list.length - 1; low < high;) {
    const middle = (low + high) >> 1
    const run = list[middle]!
    const last = run[run.length - 1]![0]
    if (isAfter ? last <= key : last < key) low = middle + 1
    else high = middle
  }
  return low
}

function indexIn(run: readonly Item[], key: Item[0], isAfter: boolean): number {
  let low = 0
  for (let high = run.length; low < high;) {
    const middle = (low + high) >> 1
    if (isAfter ? run[middle]![0] <= key : run[middle]![0] < key) low = middle + 1
    else high = middle
  }
  return low
}
