import type { Check } from './check.ts'

export const noCycles: Check = {
  name: 'no-cycles',
  promise: 'transactions do not read from each other in a cycle',
  find(history) {
    const transactions = history.of('transaction')
    const writers = new Map<string, number>()
    for (const [at, { writes }] of transactions.entries()) {
      for (const { key, value } of writes) writers.set(`${key} ${value}`, at)
    }
    const sources = transactions.map(({ reads }) => {
      const from = reads.map(({ key, value }) => writers.get(`${key} ${value}`))
      return new Set(from.filter((at) => at !== undefined))
    })
    // Repeatedly removes transactions that read from none of the remaining ones; what is left forms
    // a cycle.
    let left = new Set(transactions.keys())
    for (;;) {
      const stuck = new Set(
        [...left].filter((at) => [...sources[at]!].some((from) => left.has(from))),
      )
      if (stuck.size === left.size) break
      left = stuck
    }
    if (left.size === 0) return []
    const names = [...left].map((at) => `${transactions[at]!.index}`)
    return [`operations ${names.join(', ')} wait for each other`]
  },
}
