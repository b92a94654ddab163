/** Finds by binary search the index of the first element for which `isAfter` holds. */
export function firstWhere<Each>(
  sorted: readonly Each[],
  isAfter: (each: Each) => boolean,
): number {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    const each = sorted[middle]
    if (each === undefined || isAfter(each)) high = middle
    else low = middle + 1
  }
  return low
}
