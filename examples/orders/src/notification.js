import { startService } from './service.js'

const TEXTS = new Map([
  ['paid', 'is on its way'],
  ['declined', 'could not be paid'],
  ['sold out', 'is sold out'],
])

/** Tells each customer once what became of an order. `notified` stands for a table. */
export function startNotification(kafka, { mailer, notified }) {
  return startService(kafka, {
    name: 'notification',
    topics: ['reservations', 'payments'],
    async handle({ id, customer, status }) {
      if (!TEXTS.has(status) || notified.has(id)) return
      await mailer.send({ to: customer, text: `Order ${id} ${TEXTS.get(status)}.` })
      // Noted afterwards: a crash in between costs a second mail, and never the only one.
      notified.add(id)
    },
  })
}
