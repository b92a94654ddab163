import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { HOST } from '../../host.ts'
import { nextWarning } from './next-warning.ts'

async function sendWithoutAcks(kafka) {
  const client = new Kafka({ brokers: kafka.brokers, logLevel: logLevel.NOTHING })
  const producer = client.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', acks: 0, messages: [{ value: 'tea' }] })
  await producer.disconnect()
}

describe.each([
  ['a broker', startBroker],
  ['a cluster', startCluster],
])('%s with a check', (_, start) => {
  async function started(options) {
    const kafka = await start({ host: HOST, topics: ['orders'], ...options })
    onTestFinished(() => kafka.close())
    return kafka
  }

  it('rejects its first close for a finding, and is closed all the same', async () => {
    const kafka = await started({ check: true })
    await sendWithoutAcks(kafka)
    await expect(kafka.close()).rejects.toThrow('acks-zero')
    await expect(kafka.records('orders')).rejects.toThrow('closed')
  })

  it('leaves the findings to a test that has fetched them, also after a reset', async () => {
    const kafka = await started({ properties: { 'ottla.check': true } })
    await sendWithoutAcks(kafka)
    await kafka.reset()
    expect(await kafka.findings()).toMatchObject([{ kind: 'acks-zero', topic: 'orders' }])
    await expect(kafka.close()).resolves.toBeUndefined()
  })

  it('counts the client of a service as a client', async () => {
    const kafka = await started({ check: true, schemaRegistry: true })
    expect(await kafka.findings()).toMatchObject([{ kind: 'no-client' }])
    await fetch(`${kafka.schemaRegistryUrl}/subjects`)
    expect(await kafka.findings()).toEqual([])
  })
})

it('a broker without the check refuses to give findings, which would look like none', async () => {
  await using broker = await startBroker({ host: HOST })
  await expect(broker.findings()).rejects.toThrow('findings needs the option check')
  expect(() => broker.neededAcls()).toThrow('neededAcls needs the option check')
  expect(broker.chaos()).toBeUndefined()
})

it('a broker that has drawn its seed says it when it closes', async () => {
  const broker = await startBroker({ host: HOST, chaos: true })
  const warned = nextWarning()
  await broker.close()
  expect((await warned).message).toContain(`--seed ${broker.chaos().seed}`)
})
