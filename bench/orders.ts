import { writeFileSync } from 'node:fs'

/** 30 MB: loads start over at the end, but no batch is large enough to hold an order twice. */
const ORDERS = 100_000

const statuses = ['created', 'paid', 'packed', 'shipped', 'delivered', 'returned']
const cities = ['Berlin', 'Lisbon', 'Prague', 'Rotterdam', 'Lyon', 'Milan', 'Vienna', 'Tallinn']
const payments = ['card', 'invoice', 'transfer', 'voucher']

/** Returns orders of about 300 bytes as JSON, which are the same in every run. */
export function ordersOf(count: number) {
  let state = 1
  // The Park-Miller generator.
  const below = (limit: number): number => {
    state = (state * 48_271) % 2_147_483_647
    return state % limit
  }
  const oneOf = (words: readonly string[]) => words[below(words.length)]
  return Array.from({ length: count }, (_, index) => {
    const id = `order-${1_000_000 + index}`
    const items = Array.from({ length: 1 + below(3) }, () => ({
      sku: `SKU-${10_000 + below(5_000)}`,
      quantity: 1 + below(5),
      price: (100 + below(20_000)) / 100,
    }))
    return {
      id,
      customer: `customer-${below(50_000)}`,
      createdAt: new Date(1_700_000_000_000 + 40 * index + below(40)).toISOString(),
      status: oneOf(statuses),
      payment: oneOf(payments),
      items,
      address: { city: oneOf(cities), postalCode: `${10_000 + below(90_000)}` },
    }
  })
}

/** Writes lines `key<TAB>JSON`. */
export function writeOrders(path: string): void {
  const lines = ordersOf(ORDERS).map((order) => `${order.id}\t${JSON.stringify(order)}\n`)
  writeFileSync(path, lines.join(''))
}
