import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'

expect.extend(matchers)

const UNCOMMITTED = { isolationLevel: 'read_uncommitted' } as const

describe.each([startBroker, startCluster])('the waits and matchers of %o', (start) => {
  it('see committed records, also behind an open transaction', async () => {
    const broker = await start({ host: HOST, topics: ['payments'] })
    onTestFinished(() => broker.close())
    const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
    const begin = async (value: string) => {
      const producer = await connected(kafka.producer({ transactionalId: value, idempotent: true }))
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'payments', messages: [{ value }] })
      return transaction
    }
    const texts = async (options: object) =>
      (await broker.waitForRecords('payments', options)).map((record) => record.text())

    await (await begin('aborted')).abort()
    await (await begin('first')).commit()
    const open = await begin('open')
    await (await begin('aborted too')).abort()
    await (await begin('second')).commit()
    await broker.produce('payments', ['plain'])

    expect(await texts({ count: 3 })).toEqual(['first', 'second', 'plain'])
    expect(await texts({ isolationLevel: 'read_committed' })).toEqual(['first'])
    expect(await texts(UNCOMMITTED)).toHaveLength(6)
    expect(await broker.records('payments')).toHaveLength(3)
    expect(await broker.records('payments', UNCOMMITTED)).toHaveLength(6)
    await expect(texts({ count: 4, timeoutMs: 0 })).rejects.toThrow(
      /aborted transactions.*\npayments-0 has an open transaction from offset 4/,
    )
    for (const value of ['aborted', 'aborted too', 'open']) {
      await expect(broker).not.toReceiveRecord('payments', { value }, { timeoutMs: 0 })
      await expect(broker).toReceiveRecord('payments', { value }, UNCOMMITTED)
    }
    const behind = expect(broker).not.toReceiveRecord('payments', { value: 'plain' })
    await expect(behind).rejects.toThrow('has such a record')

    await open.commit()
    await expect(broker).toReceiveRecord('payments', { value: 'open' })
  })
})
