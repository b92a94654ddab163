import { startService } from './service.js'

/** Charges the customer for each order whose items are reserved. */
export function startPayment(kafka, { bank }) {
  return startService(kafka, {
    name: 'payment',
    topics: ['reservations'],
    output: 'payments',
    async handle(order) {
      const { id, customer, amount, status } = order
      if (status !== 'reserved') return undefined
      // A call that timed out may have been carried out. By the key, the bank knows it again.
      const { isApproved } = await bank.charge({ idempotencyKey: id, customer, amount })
      return { ...order, status: isApproved ? 'paid' : 'declined' }
    },
  })
}
