import { Kafka, logLevel } from 'kafkajs'
import { pino } from 'pino'
import { expect, it, onTestFinished } from 'vitest'
import type { Disk } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { connected } from '../../../connected.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { tool } from '../../cli/tools/tool-run.ts'

/** Finds files whatever the case of their names, like the file systems of Windows and macOS. */
class CaselessDisk extends MemoryDisk {
  override readWhole(path: string): Buffer | undefined {
    return super.readWhole(path) ?? super.readWhole(path.toLowerCase())
  }
}

async function brokerWithOrders(disk: Disk) {
  const warnings: string[] = []
  const logger = pino({ level: 'warn' }, { write: (line) => void warnings.push(line) })
  const broker = await startTestBroker({}, logger, undefined, disk)
  onTestFinished(() => broker.close())
  const address = `${broker.host}:${broker.port}`
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING })
  const ottla = (line: string) => tool([...line.split(' '), '-b', address])
  await ottla('topic create orders')
  const topics = () => [...broker.context.metadata.current.topicsByName.keys()].sort()
  return { kafka, ottla, topics, warnings }
}

it('refuses a name that differs only in case, where the file system ignores it', async () => {
  const { kafka, ottla, topics } = await brokerWithOrders(new CaselessDisk())
  for (const line of ['topic create Orders', 'produce Orders --value a']) {
    expect((await ottla(line)).stderr).toContain('only in case from that of the topic orders')
  }
  const admin = await connected(kafka.admin())
  await expect(admin.createTopics({ topics: [{ topic: 'a' }, { topic: 'A' }] })).rejects.toThrow()
  expect(topics()).toEqual(['a', 'orders'])
  await ottla('topic delete orders')
  await ottla('topic create Orders')
  expect(topics()).toEqual(['Orders', 'a'])
})

it('tells a producer that such a topic is invalid, and logs the cause once', async () => {
  const { kafka, topics, warnings } = await brokerWithOrders(new CaselessDisk())
  const producer = await connected(kafka.producer())
  for (const topic of ['Orders', 'ORDERS']) {
    await expect(producer.send({ topic, messages: [{ value: 'a' }] })).rejects.toMatchObject({
      cause: { type: 'INVALID_TOPIC_EXCEPTION' },
    })
  }
  expect(topics()).toEqual(['orders'])
  expect(warnings).toEqual([expect.stringContaining('that of the topic orders')])
})

it('creates both where the file system tells them apart', async () => {
  const { ottla, topics } = await brokerWithOrders(new MemoryDisk())
  await ottla('topic create Orders')
  expect(topics()).toEqual(['Orders', 'orders'])
})
