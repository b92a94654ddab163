import type { Item, Load, Spread } from './spread.ts'

/** Two nodes may differ by this share of the mean, and always by `TOLERATED_BYTES`. */
const TOLERATED_SHARE = 0.2
const TOLERATED_BYTES = 16_000_000

/**
 * Exchanges large items of full nodes for small ones of empty nodes, which leaves the counts as
 * they are. `mayReturn` chooses the small ones that the full node may get.
 */
export function evenOutSizes<Each extends Item>(
  spread: Spread<Each>,
  mayReturn: (item: Each, to: number) => boolean,
): void {
  const { loads } = spread
  const mean = loads.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / loads.length
  const tolerated = Math.max(TOLERATED_BYTES, mean * TOLERATED_SHARE)
  for (let hasMoved = true; hasMoved; ) {
    hasMoved = false
    const fullestFirst = loads.toSorted((left, right) => right.sizeBytes - left.sizeBytes)
    for (const full of fullestFirst) {
      for (const empty of fullestFirst.toReversed()) {
        if (exchange(spread, { full, empty, mean, tolerated }, mayReturn)) hasMoved = true
      }
    }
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
  const largestFirst = (left: Each, right: Each) => right.sizeBytes - left.sizeBytes
  const large = full.items.filter((item) => spread.allows(item, full, empty)).sort(largestFirst)
  const small = empty.items
    .filter((item) => mayReturn(item, full.id) && spread.allows(item, empty, full))
    .sort(largestFirst)
  let hasMoved = false
  for (const given of large) {
    const taken = small.at(-1)
    if (taken === undefined || gap() <= tolerated) break
    // Beyond the mean, a node would have to pass on what it has just got.
    if (hasMoved && (full.sizeBytes <= mean || empty.sizeBytes >= mean)) break
    const gain = given.sizeBytes - taken.sizeBytes
    if (gain > gap() * 0.75) continue
    // Not even an exchange of all items would close the gap at this pace.
    if (gain * 2 * full.count < gap()) break
    spread.move(given, full, empty)
    spread.move(taken, empty, full)
    small.pop()
    hasMoved = true
  }
  return hasMoved
}
