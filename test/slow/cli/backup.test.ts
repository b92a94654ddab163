import { describe, expect, it } from 'vitest'
import { DAY_MS, HOUR_MS } from '../../../src/config/keys/row.ts'
import {
  BUCKET,
  type Content,
  filled,
  Reader,
  sectionsOf,
  TIERED,
  withAnyConfigs,
} from '../operations/reader.ts'

const sections = sectionsOf('backup')
/** The age of a backup whose records and group offsets have all expired. */
const OLD_MS = 40 * DAY_MS

/** Raises the retention near the end of the day that the page allows, and lets the delay end. */
async function keepOldData(reader: Reader, before: Content): Promise<void> {
  await reader.wait(21.5 * HOUR_MS)
  expect(await reader.content()).toEqual(before)
  await reader.follow('Retention after a restore')
  await reader.restart('--set offsets.retention.minutes=525600 --set log.initial.task.delay.ms=0')
  expect(await reader.content()).toEqual(withAnyConfigs(before))
}

describe('docs/operating/backup.md', { timeout: 300_000 }, () => {
  it('has no commands but those that are run here', () => {
    expect([...sections.keys()]).toEqual([
      ...[
        'In a bucket',
        'Restoring from the bucket',
        'Retention after a restore',
        'Restoring several nodes',
      ],
      ...['A stopped node', 'A running node', 'Restoring a node', 'A cluster'],
      ...['Rehearsing', 'Single topics'],
    ])
  })

  it('syncs each copy before it starts a node', () => {
    const scripts = [...sections.values()].map((commands) => commands.join('\n'))
    const copies = scripts.flatMap((script) => script.split(/\btar /).slice(1))
    expect(copies).toHaveLength(6)
    for (const copy of copies) expect(copy.split('ottla ')[0]).toMatch(/\bsync$/m)
  })

  it('restores a node from its bucket, and three nodes from that of the restored one', async () => {
    const reader = new Reader('backup')
    await reader.follow('In a bucket')
    const produce = (value: string) => reader.ask(`produce events --partition 0 -v ${value}`)
    const read = () => reader.ask('consume events --from start --exit')
    for (const value of ['a', 'b']) await produce(value)
    await reader.tiered('events', 2)
    await produce('c')
    await reader.stop('SIGKILL')
    await reader.follow('Restoring from the bucket')
    expect(await read()).toBe('a\nb\n')

    for (const value of ['d', 'e']) await produce(value)
    await reader.stop()
    await reader.follow('Restoring several nodes')
    await produce('f')
    expect(await read()).toBe('a\nb\nd\ne\nf\n')
  })

  it.each(['Restoring from the bucket', 'Restoring several nodes'])(
    '%s keeps old data',
    async (heading) => {
      const { reader, before } = await filled('backup', `serve ${BUCKET}`, TIERED)
      await reader.stop()
      await reader.wait(OLD_MS)
      await reader.follow(heading)
      await keepOldData(reader, before)
    },
  )

  it('keeps old data in rehearsals and for a day after the printed start, and logs its end', async () => {
    const { reader, before } = await filled('backup', `serve ${BUCKET}`, TIERED)
    await reader.stop()
    await reader.follow('A stopped node')
    await reader.wait(OLD_MS)
    for (const [from, to] of [
      [0, 2],
      [2, Infinity],
    ]) {
      await reader.follow('Rehearsing', from, to)
      expect(await reader.content()).toEqual(before)
      await reader.stop()
    }
    const printed = await reader.type('ottla restore file:bucket --data-dir restored')
    await reader.type(/Start it with: (.*)/.exec(printed)![1]!)
    await reader.wait(22.5 * HOUR_MS)
    expect(await reader.content()).toEqual(before)
    await reader.wait()
    await expect.poll(() => reader.ask('consume orders --from start --exit')).toBe('')
    const log = await reader.stop()
    expect(log).toMatch(/"orders","reason":"retention.ms=2592000000".*"retention deleted records"/)
    expect(log).toMatch(/"billing".*"retention deleted offsets of groups"/)
  })

  it('rehearses from a disk and from the bucket, beside a node that was killed before', async () => {
    const reader = new Reader('backup')
    const read = () => reader.ask('consume orders --from start --exit')
    await reader.follow('In a bucket', 0, 1)
    await reader.ask('topic create orders -c remote.storage.enable=true -c local.retention.ms=1')
    await reader.ask('produce orders -v a')
    await reader.tiered('orders', 1)
    await reader.follow('A running node')
    await reader.stop('SIGKILL')
    await reader.follow('In a bucket', 0, 1)
    await reader.ask('produce orders -v b')
    await reader.tiered('orders', 2)
    const before = reader.objects()

    await reader.follow('Rehearsing', 0, 2)
    expect(await read()).toBe('a\n')
    await reader.ask('topic delete orders')
    expect(await reader.stop()).toContain('this is a rehearsal')
    await reader.follow('Rehearsing', 2)
    await reader.ask('produce orders -v x')
    expect(await read()).toBe('a\nb\nx\n')
    expect(await reader.stop()).toContain('this is a rehearsal')
    expect(reader.objects()).toEqual(before)
    // It has neither waited for its own lease nor been fenced.
    expect(await reader.stop()).not.toMatch(/"level":"(warn|error)".*(lease|fenced|upload)/)
  })

  it('restores a stopped node, and single topics of that into an empty one', async () => {
    const { reader, before } = await filled('backup', 'serve')
    await reader.stop()
    await reader.follow('A stopped node')
    await reader.wait(OLD_MS)
    await reader.follow('Restoring a node')
    await keepOldData(reader, before)

    await reader.follow('Single topics', 0, 3)
    await reader.stop()
    await reader.start('serve --data-dir other')
    await reader.follow('Single topics', 3)
    // Nothing is loaded twice.
    for (const at of [3, 4])
      await expect(reader.follow('Single topics', at, at + 1)).rejects.toThrow('exists')
    const offsets = Array(3).fill({ offset: 0, lag: 100 })
    expect(await reader.content()).toMatchObject({ ...withAnyConfigs(before), offsets, acls: [] })
  })

  it('restores a running node with all that it had acknowledged', async () => {
    const { reader, before } = await filled('backup', 'serve')
    await reader.ask('topic create busy')
    let [count, isWriting] = [0, true]
    const writing = (async () => {
      for (; isWriting; count++) await reader.ask(`produce busy -v ${count}`)
    })()
    await expect.poll(() => count).toBeGreaterThan(5)
    const acknowledged = Array.from({ length: count }, (_, at) => `${at}`)
    await reader.follow('A running node')
    isWriting = false
    await writing
    await reader.ask('topic delete orders')
    await reader.stop()
    await reader.follow('Restoring a node')
    expect(await reader.content()).toEqual(before)
    const busy = (await reader.ask('consume busy --from start --exit')).split('\n')
    expect(busy.slice(0, acknowledged.length)).toEqual(acknowledged)
  })

  it('restores a cluster', async () => {
    const { reader, before } = await filled('backup', 'cluster')
    await reader.stop()
    await reader.wait(OLD_MS)
    await reader.follow('A cluster')
    await keepOldData(reader, before)
  })
})
