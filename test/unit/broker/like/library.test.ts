import { expect, it, onTestFinished } from 'vitest'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { HOST } from '../../../host.ts'
import { folderWith } from '../../embed/init/files.ts'

it.each([
  [startBroker, 'kafka-4.4'],
  [startCluster, 'kafka-3.6'],
] as const)('the steps of %o work like %s', async (start, like) => {
  const path = folderWith({ 'init.yaml': 'records: [{ topic: declared, value: first }]' })
  const kafka = await start({
    like,
    host: HOST,
    init: path('init.yaml'),
    topics: ['orders'],
    groups: [{ groupId: 'billing', offsets: [{ topic: 'orders', partition: 0, offset: 0 }] }],
  })
  onTestFinished(() => kafka.close())
  const textsIn = async (topic: string) => (await kafka.records(topic)).map((one) => one.text())
  for (const _ of ['before a reset', 'after it']) {
    await kafka.createTopics([{ name: 'created', partitions: 3 }])
    await kafka.produce('created', ['second'])
    expect([await textsIn('declared'), await textsIn('created')]).toEqual([['first'], ['second']])
    await kafka.caughtUp('billing')
    await kafka.reset({ declared: true })
  }
})
