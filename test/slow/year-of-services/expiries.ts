import { expect } from 'vitest'
import { listGroups } from '../../../src/client/groups.ts'
import { listTransactions } from '../../../src/client/transactions.ts'
import { OWN_TOPICS, SCHEMAS_TOPIC } from '../../../src/config/own-topics.ts'
import { eventually } from '../../unit/mirror/side.ts'
import type { Part, Year } from './year.ts'

const { webhooks, pubsub, mqtt, devices, eventHubs } = OWN_TOPICS
const WITH_DELETIONS = [webhooks, pubsub, mqtt, devices, eventHubs]
  .map(({ name }): string => name)
  .concat(SCHEMAS_TOPIC)

/** Shows that the broker's expiries have run, and that nothing is left of what was deleted. */
export const expiries: Part = async (year) => {
  const { side } = year
  await side.create('once', 1, { 'cleanup.policy': 'delete', 'retention.ms': '-1' })
  await (await side.begin('once', 'once', 'value')).commit()
  const producers = async () => {
    const topics = [{ name: 'once', partitionIndexes: [0] }]
    const answer = await side.client.withRetries(() =>
      side.client.send('DescribeProducers', { topics }),
    )
    return answer.topics[0]!.partitions[0]!.activeProducers.length
  }
  const ids = async () => (await listTransactions(side.client)).map((one) => one.transactionalId)
  expect([await producers(), await ids()]).toEqual([1, expect.arrayContaining(['once'])])
  const recordsOf = (topic: string) =>
    year.broker.records(topic, { isolationLevel: 'read_committed' })

  return async () => {
    if (!year.isLast) return
    expect(await producers()).toBe(0)
    expect(await ids()).not.toContain('once')
    for (const topic of WITH_DELETIONS) {
      await eventually(async () => {
        const last = new Map((await recordsOf(topic)).map(({ key, value }) => [`${key}`, value]))
        // Confluent's format keeps the record of a subject's deletion.
        const isLeft = (key: string) => key.includes('brief') && !key.includes('DELETE_SUBJECT')
        return [...last.keys()].filter((key) => isLeft(key) && last.get(key) !== null)
      }).toEqual([])
    }
    await eventually(async () => JSON.stringify(await listGroups(side.client))).not.toContain(
      'brief',
    )
    expect(year.log.filter(({ level }) => level === 'error')).toEqual([])
    expect(year.logged('the topic of a service')).toEqual([])
  }
}

/** Lets weeks pass until compaction has removed a tombstone from each topic that gets some. */
export async function outliveTombstones(year: Year): Promise<void> {
  const { broker } = year
  const waiting = new Map<string, number>()
  for (const topic of WITH_DELETIONS) {
    await year.side.must(`config set -t ${topic} min.cleanable.dirty.ratio=0`)
    const last = (await broker.records(topic)).findLast(({ value }) => value === null)
    if (last !== undefined) waiting.set(topic, last.offset)
  }
  expect([...waiting.keys()]).toContain(SCHEMAS_TOPIC)
  while (waiting.size > 0) {
    await year.pass(8, false)
    for (const [topic, offset] of waiting) {
      // Only closed segments are compacted, and this record closes one.
      await broker.produce(topic, [{ key: 'unused', value: null }])
      if ((await broker.records(topic)).every((one) => one.offset !== offset)) waiting.delete(topic)
    }
  }
}
