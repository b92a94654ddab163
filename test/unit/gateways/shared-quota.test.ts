import { expect, it, onTestFinished } from 'vitest'
import { BrokerClient } from '../../broker-client.ts'
import { startGateway } from './gateway.ts'

it.each(['Kafka', 'HTTP'])('a quota that is used up over %s is so for both', async (first) => {
  const { call, broker, topic, limit, close } = await startGateway()
  onTestFinished(close)
  const [name, client] = [await topic(), await BrokerClient.connect(broker.port, broker.host)]
  onTestFinished(() => client.close())
  await limit(null, 'producer_byte_rate', 10_000)
  const overHttp = async (body: string) =>
    (await call('POST', `/v1/topics/${name}/records`, { body })).status === 429
  const overKafka = async (value: string) => {
    // The quota counts the bytes of a request, even if they are no valid batch.
    const topicData = [{ name, partitionData: [{ index: 0, records: Buffer.from(value) }] }]
    const request = { transactionalId: null, acks: 1, timeoutMs: 1_000, topicData }
    return (await client.send('Produce', 8, request)).throttleTimeMs > 0
  }
  const [use, isThrottled] = first === 'Kafka' ? [overKafka, overHttp] : [overHttp, overKafka]
  expect(await isThrottled('x')).toBe(false)
  await use('x'.repeat(500_000))
  // So few requests that they could not use up the quota themselves.
  await expect.poll(() => isThrottled('x'), { interval: 100 }).toBe(true)
})
