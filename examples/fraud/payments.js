// Six minutes of made-up card payments.

const START = Date.parse('2025-03-01T12:00:00Z')
const MINUTES = 6
const SHOPS = ['bakery', 'fuel', 'games', 'kiosk', 'market', 'pharmacy', 'tickets']

/** `delay` is how many seconds pass until the terminal reports it. */
function payment(card, second, amount, delay) {
  const shop = SHOPS[second % SHOPS.length]
  const paid_at = new Date(START + second * 1000).toISOString()
  return { arrival: second + delay, value: { card, shop, amount, paid_at } }
}

// Each of 200 cards pays every 100 seconds.
const usual = Array.from({ length: MINUTES * 120 }, (_, n) =>
  payment(`card-${1000 + (n % 200)}`, Math.floor(n / 2), (500 + ((n * 37) % 6000)) / 100, n % 11),
)

const unusual = [
  // A thief tries a card with small amounts, and then buys.
  ...[1, 1, 2, 1, 1, 499].map((amount, n) => payment('card-4242', 50 + 4 * n, amount, 0)),
  // Four payments are no burst.
  ...[4.5, 4.5, 4.5, 4.5].map((amount, n) => payment('card-5005', 100 + 5 * n, amount, 0)),
  // The third arrives after the fourth, and joins two short runs to a burst.
  ...[80, 120, 95.5, 200, 310].map((amount, n) =>
    payment('card-7311', 170 + 11 * n, amount, n === 2 ? 14 : 0),
  ),
]

/** Returns the payments that arrive in each minute, in the order of their arrival. */
export function paymentsByMinute() {
  const all = [...usual, ...unusual].sort((left, right) => left.arrival - right.arrival)
  return Array.from({ length: MINUTES + 1 }, (_, minute) =>
    all.filter(({ arrival }) => Math.floor(arrival / 60) === minute).map(({ value }) => value),
  )
}
