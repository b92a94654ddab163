import { expect, it } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { visitorOf } from './visitor.ts'

it('shows the history of a key page by page, and says what is wrong', async () => {
  const configs = { 'ottla.key.index': true, 'retention.ms': -1 }
  await using broker = await startBroker({
    console: true,
    topics: [{ name: 't', configs }, 'plain'],
  })
  const { get } = visitorOf(broker.consoleUrl ?? '')
  await broker.produce(
    't',
    Array.from({ length: 60 }, (_, value) => ({ key: 'a', value, timestamp: value })),
  )
  const first = await get('topics/t/key?key=a')
  expect([first.records.length, first.records[0].value.text]).toEqual([50, '59'])
  expect(first).toMatchObject({ partition: 0, expectedOffset: 59, before: 10 })
  const rest = await get('topics/t/key?key=61&encoding=hex&before=10&asOf=2')
  expect(rest).toEqual({
    topicId: first.topicId,
    partition: 0,
    expectedOffset: 59,
    records: [2, 1, 0].map((offset) => expect.objectContaining({ offset })),
  })
  expect(await get('topics/t/key?key=b')).toMatchObject({ expectedOffset: -1, records: [] })
  expect(await get('topics/t/key?key=a&encoding=hex')).toMatch(/^400 .*is not hex/)
  expect(await get('topics/t/key?key=a&encoding=schema')).toMatch(/^404 .*t-key/)
  expect(await get('topics/plain/key?key=a')).toMatch(/^400 .*has no key index/)
  expect(await get('topics/_ottla_subscriptions/key?key=a')).toMatch(/^403 /)
})
