import { setImmediate as endOfTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { hostileSuite } from './hostile-suite.ts'
import { collectGarbage, heldBytes } from './process-usage.ts'

const MIB = 1024 * 1024

const suite = hostileSuite({
  'group.initial.rebalance.delay.ms': '600000',
  'ottla.connection.frame.timeout.ms': '20000',
})

test('JoinGroup requests of 10 MiB that wait for other members keep no memory of their frames', async () => {
  const clients = await Promise.all(Array.from({ length: 5 }, () => suite.connect()))
  const frames = []
  for (const client of clients) {
    const frame = client.frame('JoinGroup', 9, {
      groupId: 'crowd',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 600_000,
      memberId: '',
      groupInstanceId: `one of many ${clients.indexOf(client)}`,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(10) }],
      reason: 'x'.repeat(10 * MIB),
    })
    frames.push(frame)
    // Encoding all frames in one turn would count as a stall of the broker.
    await endOfTurn()
  }
  // The test's own frames are in both measurements.
  await collectGarbage()
  const beforeBytes = heldBytes()
  for (const [at, client] of clients.entries()) client.raw.send(frames[at])
  const members = async () => {
    const { groups } = await suite.send('DescribeGroups', 5, { groups: ['crowd'] })
    return groups[0]!.members.length
  }
  await expect.poll(members, { timeout: 20_000 }).toBe(5)
  await collectGarbage()
  expect(heldBytes() - beforeBytes).toBeLessThan(frames[0]!.length / 2)
})
