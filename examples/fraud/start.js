// Creates the query and the webhook on the broker that `ottla run` has started, sends the payments,
// and prints the alerts.
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import { paymentsByMinute } from './payments.js'
import { startReceiver } from './receiver.js'

const { OTTLA_SQL_URL, OTTLA_HTTP_URL } = process.env
if (!OTTLA_SQL_URL || !OTTLA_HTTP_URL) {
  console.error('This needs a broker with SQL and HTTP: run npm start.')
  process.exit(2)
}
const QUERY = `${OTTLA_SQL_URL}/queries/bursts`

async function call(method, url, json) {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(url, { method, headers, body: JSON.stringify(json) })
  if (!response.ok) throw new Error(`${method} ${url}: ${await response.text()}`)
  return response.json()
}

let alerts = 0
const secret = `whsec_${randomBytes(32).toString('base64')}`
const receiver = await startReceiver(secret, (alert) => {
  const { card, payments, shops, total } = alert
  const [from, to] = [alert.first_paid_at, alert.last_paid_at].map((time) => time.slice(11))
  console.log(`${card}: ${payments} payments in ${shops} shops, ${from} to ${to}, ${total} in all`)
  alerts++
})

/** Waits until the query has read this many payments, and the webhook has got its alerts. */
async function caughtUp(sent) {
  for (;;) {
    const { counts, lastError } = await call('GET', QUERY)
    if (lastError) throw new Error(lastError.message)
    if (counts.read === sent && counts.written === alerts) return counts
    await setTimeout(50)
  }
}

await call('PUT', QUERY, { sql: await readFile(new URL('bursts.sql', import.meta.url), 'utf8') })
const subscription = { name: 'fraud', topic: 'alerts', url: receiver.url, secret }
await call('POST', `${OTTLA_HTTP_URL}/v1/subscriptions`, subscription)

let sent = 0
for (const payments of paymentsByMinute()) {
  await call('POST', `${OTTLA_HTTP_URL}/v1/topics/payments/records?key-field=card`, payments)
  sent += payments.length
  await caughtUp(sent)
}
const { read, late, written } = await caughtUp(sent)
console.log(`${read} payments, ${late} late, ${written} alerts`)
receiver.close()
