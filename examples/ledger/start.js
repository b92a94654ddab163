// Lets tellers race for one account on the broker that `ottla run` has started, and prints what the
// read model makes of it.
import kafkajs from 'kafkajs'
import { Refusal } from './account.js'
import { buildBalances } from './balances.js'
import { Ledger, TOPIC } from './ledger.js'

const { KAFKA_BROKERS, OTTLA_HTTP_URL } = process.env
if (!KAFKA_BROKERS || !OTTLA_HTTP_URL) {
  console.error('This needs a broker with HTTP: run npm start.')
  process.exit(2)
}
const brokers = KAFKA_BROKERS.split(',')
const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING })
const admin = kafka.admin()
await admin.connect()
const configEntries = [
  { name: 'ottla.key.index', value: 'true' },
  // The events are the only copy of the accounts.
  { name: 'retention.ms', value: '-1' },
]
await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 3, configEntries }] })

const ledger = new Ledger(OTTLA_HTTP_URL)
const balances = await buildBalances(kafka)
await ledger.execute('alice', { type: 'open', amount: 100 })
await ledger.execute('bob', { type: 'open', amount: 20 })

// Each of them reads a balance that is high enough.
const tellers = Array.from({ length: 20 }, () =>
  ledger.execute('alice', { type: 'withdraw', amount: 15 }).then(
    () => 'paid',
    (error) => (error instanceof Refusal ? error.message : Promise.reject(error)),
  ),
)
const outcomes = await Promise.all(tellers)
const refusals = outcomes.filter((outcome) => outcome !== 'paid')
const paid = outcomes.length - refusals.length
console.log(`20 withdrawals of 15 from 100, all at once: ${paid} paid`)
console.log(`${refusals.length} refused: ${[...new Set(refusals)].join(', ')}`)

// A caller that has not heard back sends its command again.
const salary = () => ledger.execute('bob', { type: 'deposit', amount: 50 }, 'salary-of-may')
await Promise.all([salary(), salary()])
const { events } = await ledger.load('bob')
const story = events.map(({ type, amount = '' }) => `${type} ${amount}`.trim())
console.log(`bob, whose salary was sent twice: ${story.join(', ')}`)

const ends = await admin.fetchTopicOffsets(TOPIC)
console.log(`read model: ${await balances.at(ends)}`)
await balances.close()
const rebuilt = await buildBalances(kafka)
console.log(`rebuilt:    ${await rebuilt.at(ends)}`)
await Promise.all([rebuilt.close(), admin.disconnect()])
