import type { Item, Load, Spread } from './spread.ts'

/** The sizes of two nodes may differ by this share of the mean, or by `TOLERATED_BYTES`. */
const TOLERATED_SHARE = 0.2
const TOLERATED_BYTES = 16_000_000

/**
 * Evens out the bytes of nodes by swapping large items of full nodes for small items of emptier
 * nodes, so the counts do not change. `mayReturn` says which small items a full node may get.
 */
export function evenOutSizes<Each extends Item>(
  spread: Spread<Each>,
  mayReturn: (item: Each, to: number) => boolean,
): void {
  const { loads } = spread
  const mean = loads.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / loads.length
  const tolerated = Math.max(TOLERATED_BYTES, mean * TOLERATED_SHARE)
  const pass = (isWorthTrying: (load: Load<Each>) => boolean) => {
    const changed = new Set<Load<Each>>()
    const fullestFirst = loads.toSorted((left, right) => right.sizeBytes - left.sizeBytes)
    for (const full of fullestFirst) {
      for (const empty of fullestFirst.toReversed()) {
        if (!isWorthTrying(full) && !isWorthTrying(empty)) continue
        if (!exchange(spread, { full, empty, mean, tolerated }, mayReturn)) continue
        changed.add(full).add(empty)
      }
    }
    return changed
  }
  // A swap may also free a rack for two other nodes, so the last pass tries all pairs.
  for (let changed = pass(() => true); changed.size > 0;) {
    const last = changed
    changed = pass((load) => last.has(load))
    if (changed.size === 0) changed = pass(() => true)
  }
}

interface Pair<Each extends Item> {
  readonly full: Load<Each>
  readonly empty: Load<Each>
  readonly mean: number
  readonly tolerated: number
}

function exchange<Each extends Item>(
  spread: Spread<Each>,
  { full, empty, mean, tolerated }: Pair<Each>,
  mayReturn: (item: Each, to: number) => boolean,
): boolean {
  const gap = () => full.sizeBytes - empty.sizeBytes
  if (gap() <= tolerated) return false
  const small = empty.largestFirst
  let at = small.length - 1
  const mayBeTaken = (item: Each) => mayReturn(item, full.id) && spread.allows(item, empty, full)
  let hasMoved = false
  for (const given of full.largestFirst) {
    // A swap gains too little if even one like it for each item would not close the gap.
    const isTooLittle = () =>
      (given.sizeBytes - (small[at]?.sizeBytes ?? Infinity)) * 2 * full.count < gap()
    while (!isTooLittle() && !mayBeTaken(small[at]!)) at--
    if (isTooLittle() || gap() <= tolerated) break
    // Stop at the mean, since beyond it a node would have to pass on what it has just got.
    if (hasMoved && (full.sizeBytes <= mean || empty.sizeBytes >= mean)) break
    const taken = small[at]!
    if (given.sizeBytes - taken.sizeBytes > gap() * 0.75 || !spread.allows(given, full, empty))
      continue
    spread.move(given, full, empty)
    spread.move(taken, empty, full)
    at--
    hasMoved = true
  }
  return hasMoved
}
