/**
 * Reads a counter in each turn of the event loop until `work` has ended. Returns how much it has
 * grown in each turn, from 0 on, without the turns in which it stood still.
 */
export async function countInTurns(work: unknown, count: () => number): Promise<number[]> {
  let isDone = false
  void Promise.allSettled([work]).then(() => {
    isDone = true
  })
  const totals = [0]
  while (!isDone) {
    await new Promise(setImmediate)
    totals.push(count())
  }
  await work
  return totals
    .slice(1)
    .map((total, at) => total - totals[at]!)
    .filter((growth) => growth > 0)
}
