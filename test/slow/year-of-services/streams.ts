import { expect } from 'vitest'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { loggedIn } from '../../unit/gateways/event-hubs/clients.ts'
import { partitionOf } from '../../unit/gateways/event-hubs/wire-client.ts'
import { Api, arnOf, textOf } from '../../unit/gateways/kinesis/api.ts'
import { Backlog, type Part } from './year.ts'

const RETENTION_MS = 30 * DAY_MS

export const kinesis: Part = async (year, oneIn) => {
  const api = () => new Api(year.broker.kinesisUrl)
  const StreamName = 'clicks'
  const consumer = { StreamARN: arnOf(StreamName), ConsumerName: 'report' }
  await api().call('CreateStream', { StreamName, ShardCount: 1 })
  await api().call('IncreaseStreamRetentionPeriod', { StreamName, RetentionPeriodHours: 720 })
  await api().call('RegisterStreamConsumer', consumer)
  const registered = await api().call('DescribeStreamConsumer', consumer)
  const waiting = new Backlog()
  /** The last sequence number that was read, by shard, as KCL keeps it. */
  const checkpoints = new Map<string, string>()
  let lastNumber = 0n

  return async () => {
    const text = `click ${year.step}`
    const open = await api().openShards(StreamName)
    if (oneIn(3)) await api().scale(StreamName, open.length === 1 ? 2 : 1)
    const [put] = await api().put(StreamName, [['alice', text]])
    expect(BigInt(put!.SequenceNumber!)).toBeGreaterThan(lastNumber)
    lastNumber = BigInt(put!.SequenceNumber!)
    waiting.add(text)
    if (!year.isLast && !oneIn(3)) return
    expect(await api().call('DescribeStreamConsumer', consumer)).toEqual(registered)
    const got: string[] = []
    for (const { ShardId = '' } of await api().shards(StreamName)) {
      const StartingSequenceNumber = checkpoints.get(ShardId)
      const after = { ShardIteratorType: 'AFTER_SEQUENCE_NUMBER', StartingSequenceNumber }
      for (const record of await api().read(StreamName, ShardId, StartingSequenceNumber && after)) {
        got.push(textOf(record))
        checkpoints.set(ShardId, record.SequenceNumber)
      }
    }
    expect(got).toEqual(waiting.within(RETENTION_MS))
    waiting.take(got, RETENTION_MS)
  }
}

export const eventHubs: Part = async (year, oneIn) => {
  await year.broker.createTopics(['readings'])
  const waiting = new Backlog()
  let checkpoint = -1

  return async () => {
    const text = `reading ${year.step}`
    await year.broker.produce('readings', [{ key: text, value: text }])
    waiting.add(text)
    if (year.step > 0 && !year.isLast && !oneIn(3)) return
    const client = await loggedIn(year.broker)
    // A level counts only while its receiver is there, so a lower one gets in later.
    const ownerLevel = 1_000 - year.step
    const filter = `amqp.annotation.x-opt-sequence-number > '${checkpoint}'`
    const link = await client.attach(true, partitionOf('readings'), { ownerLevel, filter })
    const got = [await link.flow(1_000).text()]
    while (got.at(-1) !== text) got.push(await link.text())
    await link.detach()
    client.socket.destroy()
    checkpoint = year.step
    waiting.take(got, year.retentionMs)
    const skipped = year.logged('a receiver of Event Hubs skips records')
    expect(skipped.reduce((sum, { count }) => sum + Number(count), 0)).toBe(waiting.lost)
  }
}
