// The service of this suite. Arguments: a client, and `group` or `seek`.
import { setTimeout as pause } from 'node:timers/promises'
import { importPlatformatic } from '../chaos/jobs.mjs'

const brokers = process.env.KAFKA_BROKERS.split(',')
const [, , client, mode] = process.argv

async function handle(send, value) {
  if (String(value).startsWith('poison')) throw new Error('the order is poison')
  if (String(value).startsWith('free')) return
  await send('invoices', value)
  await pause(400)
  await send('mails', value)
}

async function kafkajs() {
  const kafka = new (await import('kafkajs')).Kafka({ brokers })
  const [consumer, producer] = [kafka.consumer({ groupId: 'billing' }), kafka.producer()]
  const send = (topic, value) => producer.send({ topic, messages: [{ value }] })
  const [end] = mode === 'seek' ? await kafka.admin().fetchTopicOffsets('orders') : []
  await producer.connect()
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: ({ message }) => handle(send, message.value) })
  if (end) consumer.seek({ topic: 'orders', partition: 0, offset: end.high })
}

async function platformatic() {
  const { Consumer, Producer } = await importPlatformatic()
  const options = { clientId: 'billing', bootstrapBrokers: brokers }
  const consumer = new Consumer({ groupId: 'billing', ...options })
  const producer = new Producer(options)
  const send = (topic, value) => producer.send({ messages: [{ topic, value }] })
  const offsets = [{ topic: 'orders', partition: 0, offset: 0n }]
  const start = mode === 'seek' ? { mode: 'manual', offsets } : {}
  for await (const { value } of await consumer.consume({ topics: ['orders'], ...start })) {
    await handle(send, value).catch(({ message }) => process.stderr.write(`${message}\n`))
  }
}

await { kafkajs, platformatic }[client]()
