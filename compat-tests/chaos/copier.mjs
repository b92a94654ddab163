// The program that chaos.ts describes, with @platformatic/kafka.
import { importPlatformatic, serve } from './jobs.mjs'

const { Admin, Consumer, Producer, stringDeserializers, stringSerializers } =
  await importPlatformatic()
const COUNT = 12

async function copy({ brokers, mode }) {
  const common = { clientId: 'copier', bootstrapBrokers: brokers }
  const admin = new Admin(common)
  const producer = new Producer({ ...common, acks: -1, serializers: stringSerializers })
  const consumer = new Consumer({
    ...common,
    groupId: 'copier',
    deserializers: stringDeserializers,
    maxWaitTime: 100,
  })
  const send = (topic, key, value) => producer.send({ messages: [{ topic, key, value }] })
  const copied = new Set()
  const readFrom = async (position) => {
    const start = { mode: position, fallbackMode: 'earliest' }
    const stream = await consumer.consume({ topics: ['in'], autocommit: mode === 'auto', ...start })
    for await (const message of stream) {
      if (!copied.has(message.value)) await send('out', message.key, message.value)
      copied.add(message.value)
      // After a failed commit the records come again.
      if (mode !== 'auto') await message.commit().catch(() => undefined)
      if (copied.size === COUNT) await stream.close()
    }
  }
  // A failed automatic commit ends the stream. Records in its buffer may be committed by then.
  const read = (position = 'committed') =>
    readFrom(position).catch((error) => {
      if (mode === 'auto' && error.findBy?.('needsRejoin', true)) return read('earliest')
      throw error
    })
  try {
    await admin.createTopics({ topics: ['in', 'out'], partitions: 3, replicas: -1 })
    for (let n = 0; n < COUNT; n++) await send('in', `k${n % 4}`, `${n}`)
    await Promise.race([read(), new Promise((_, reject) => consumer.on('error', reject))])
  } finally {
    await Promise.all([admin.close(), producer.close(), consumer.close(true)])
  }
}

await serve(copy, 'done')
