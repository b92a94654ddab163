/** Returns stand-ins for what the services use besides Kafka: their tables, a bank and mail. */
export function systemsInMemory(stock) {
  const charges = new Map()
  const mails = []
  return {
    stock: new Map(Object.entries(stock)),
    reservations: new Map(),
    notified: new Set(),
    bank: {
      charges,
      async charge({ idempotencyKey, customer, amount }) {
        if (!charges.has(idempotencyKey)) {
          charges.set(idempotencyKey, { customer, amount, isApproved: amount <= 100 })
        }
        return charges.get(idempotencyKey)
      },
    },
    mailer: {
      mails,
      async send(mail) {
        mails.push(mail)
      },
    },
  }
}
