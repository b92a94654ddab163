import { type EachMessagePayload, Kafka, logLevel, Partitioners } from 'kafkajs'

export const COUNT = 12

/**
 * A right program of kafkajs. It writes numbers to the topic `in`, and copies them to `out` in a
 * group. It commits in a `transaction`, by itself after each record (`manual`), or as kafkajs does,
 * alone (`auto`) or with a second member (`pair`).
 */
export async function copyNumbers(brokers: string[], mode: string): Promise<void> {
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const isExact = mode === 'transaction'
  const createPartitioner = Partitioners.DefaultPartitioner
  const admin = kafka.admin()
  const producer = kafka.producer({ idempotent: isExact, createPartitioner })
  const transactional = kafka.producer({
    transactionalId: 'copier',
    idempotent: true,
    createPartitioner,
  })
  const group = { groupId: 'copier', maxWaitTimeInMs: 100 }
  const consumer = kafka.consumer(group)
  const members = [consumer, ...(mode === 'pair' ? [kafka.consumer(group)] : [])]
  const clients = [admin, producer, ...members, ...(isExact ? [transactional] : [])]
  const copied = new Set<string>()
  const copy = async ({
    topic,
    partition,
    message: { key, value, offset },
  }: EachMessagePayload) => {
    const record = { topic: 'out', messages: [{ key, value }] }
    const next = { partition, offset: String(Number(offset) + 1) }
    if (isExact) {
      const transaction = await transactional.transaction()
      try {
        await transaction.send(record)
        const topics = [{ topic, partitions: [next] }]
        await transaction.sendOffsets({ consumerGroupId: 'copier', topics })
        await transaction.commit()
      } catch (error) {
        await transaction.abort()
        throw error
      }
    } else if (!copied.has(String(value))) await producer.send(record)
    copied.add(String(value))
    if (mode === 'manual') await consumer.commitOffsets([{ topic, ...next }]).catch(() => undefined)
  }
  try {
    for (const client of clients) await client.connect()
    await admin.createTopics({
      topics: ['in', 'out'].map((topic) => ({ topic, numPartitions: 3 })),
    })
    for (let number = 0; number < COUNT; number++) {
      await producer.send({
        topic: 'in',
        messages: [{ key: `k${number % 4}`, value: `${number}` }],
      })
    }
    for (const member of members) await member.subscribe({ topics: ['in'], fromBeginning: true })
    await new Promise<void>((resolve, reject) => {
      for (const member of members) {
        member.on('consumer.crash', ({ payload }) => payload.restart || reject(payload.error))
        member.on('consumer.fetch_start', () => copied.size === COUNT && resolve())
        member.run({ autoCommit: !isExact && mode !== 'manual', eachMessage: copy }).catch(reject)
      }
    })
  } finally {
    for (const client of clients.toReversed()) await client.disconnect()
  }
}
