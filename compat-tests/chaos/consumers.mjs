// The consumer that consumers.ts describes, with the client for Node that its argument names.
import { importPlatformatic, serve } from './jobs.mjs'

const isAutomatic = (mode) => mode === 'auto' || mode === 'latest'

async function kafkajs({ brokers, mode, group, topic, say, stopped }) {
  const { Kafka, logLevel } = (await import('kafkajs')).default
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({
    groupId: group,
    retry: { restartOnFailure: async () => false },
  })
  const producer = kafka.producer({ transactionalId: group, idempotent: true })
  const eachMessage = async ({ partition, message: { key, value, offset } }) => {
    say('record', partition, offset)
    const next = { partition, offset: String(Number(offset) + 1) }
    if (mode === 'manual') await consumer.commitOffsets([{ topic, ...next }])
    if (mode !== 'transaction') return
    const transaction = await producer.transaction()
    try {
      await transaction.send({ topic: 'out', messages: [{ key, value }] })
      const topics = [{ topic, partitions: [next] }]
      await transaction.sendOffsets({ consumerGroupId: group, topics })
      await transaction.commit()
    } catch (error) {
      // kafkajs calls the handler again after some errors, which needs a new transaction.
      await transaction.abort()
      throw error
    }
  }
  consumer.on('consumer.group_join', ({ payload }) =>
    say('assigned', payload.memberAssignment[topic] ?? []),
  )
  try {
    if (mode === 'transaction') await producer.connect()
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: mode !== 'latest' })
    await new Promise((resolve, reject) => {
      consumer.on('consumer.crash', ({ payload: { error, restart } }) => {
        // A new cluster may still load its coordinator, and kafkajs waits for that by a restart.
        if (!restart || error.type !== 'GROUP_LOAD_IN_PROGRESS') reject(error)
      })
      consumer
        .run({ autoCommit: isAutomatic(mode), eachMessage })
        .then(() => stopped.then(resolve), reject)
    })
  } finally {
    await consumer.disconnect()
    await producer.disconnect()
  }
}

async function platformatic({ brokers, mode, group, topic, say, stopped }) {
  const { Consumer, Producer } = await importPlatformatic()
  const common = { clientId: group, bootstrapBrokers: brokers }
  const special = { static: { groupInstanceId: 'one' }, 'kip-848': { groupProtocol: 'consumer' } }
  const consumer = new Consumer({ ...common, groupId: group, ...special[mode] })
  const producer = new Producer({ ...common, transactionalId: group, idempotent: true })
  consumer.on('consumer:group:join', () =>
    say('assigned', consumer.assignments?.[0]?.partitions ?? []),
  )
  const failed = new Promise((_, reject) => consumer.on('error', reject))
  const read = async () => {
    const stream = await consumer.consume({
      topics: [topic],
      autocommit: isAutomatic(mode),
      // The default mode ignores committed offsets.
      mode: 'committed',
      fallbackMode: mode === 'latest' ? 'latest' : 'earliest',
    })
    const closed = stopped.then(() => stream.close())
    closed.catch(() => undefined)
    for await (const message of stream) {
      say('record', message.partition, message.offset)
      if (mode === 'transaction') {
        const transaction = await producer.beginTransaction()
        const { key, value } = message
        await transaction.send({ messages: [{ topic: 'out', key, value }] })
        await transaction.addConsumer(consumer)
        await transaction.addOffset(message)
        await transaction.commit()
      } else if (!isAutomatic(mode) && mode !== 'never') await message.commit()
    }
    await closed
  }
  try {
    await Promise.race([read(), failed])
  } finally {
    await consumer.close(true)
    await producer.close()
  }
}

await serve({ kafkajs, '@platformatic/kafka': platformatic }[process.argv[2]], 'stopped')
