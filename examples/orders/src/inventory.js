import { PermanentError, startService } from './service.js'

/**
 * Reserves the items of each order, and puts them back if the payment is declined. `stock` and
 * `reservations` stand for two tables, which a real service changes in one transaction.
 */
export function startInventory(kafka, { stock, reservations }) {
  function reserve(order) {
    const { id, sku, quantity } = order
    if (!Number.isInteger(quantity) || quantity < 1) {
      throw new PermanentError(`${quantity} is not a quantity`)
    }
    // An order that comes again gets the same answer again: the first may not have been sent.
    if (!reservations.has(id)) {
      const isInStock = stock.get(sku) >= quantity
      if (isInStock) stock.set(sku, stock.get(sku) - quantity)
      reservations.set(id, { status: isInStock ? 'reserved' : 'sold out', isReleased: false })
    }
    return { ...order, status: reservations.get(id).status }
  }

  function release({ id, sku, quantity, status }) {
    const reservation = reservations.get(id)
    if (status !== 'declined' || reservation.isReleased) return
    reservation.isReleased = true
    stock.set(sku, stock.get(sku) + quantity)
  }

  return startService(kafka, {
    name: 'inventory',
    topics: ['orders', 'payments'],
    output: 'reservations',
    handle: (order, topic) => (topic === 'orders' ? reserve(order) : release(order)),
  })
}
