import { describe, expect, it, vi } from 'vitest'
import { connectToLeader } from '../../../src/client/leaders.ts'
import { rangeOf, readOwnKeys } from '../../../src/services/state/read-state.ts'
import { StateTopic } from '../../../src/services/state/state-topic.ts'
import { eventually, oneBroker } from '../mirror/side.ts'

const EAGER = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' }

/** Returns a client before whose next Fetch `k=old` is replaced, and removed by the cleaner. */
async function overtakenClient(batches: string[][]) {
  const side = await oneBroker({ 'log.cleaner.backoff.ms': '10' })
  const { client } = side
  await side.create('t', 1, EAGER)
  for (const batch of batches) await side.write('t', batch)
  const leader = await connectToLeader(client, (await client.nodes())[0]!.id)
  const request = leader.requestIn.bind(leader)
  const delayed = vi.spyOn(leader, 'requestIn').mockImplementation(async (...args) => {
    if (args[1] !== 'Fetch') return request(...args)
    delayed.mockRestore()
    // The new value lies beyond the first response.
    await side.write('t', [`filler=${'x'.repeat(300_000)}`])
    await side.write('t', ['k=new'])
    await eventually(async () => (await side.read('t')).values.join().includes('old')).toBe(false)
    return request(...args)
  })
  return client
}

describe.each([
  ['a batch', [['k=old'], ['a=1']]],
  ['a part of a batch', [['a=1', 'k=old']]],
  ['the last batch', [['a=1'], ['k=old']]],
])('if compaction removes %s during a read', (_, batches) => {
  it('a service gets the later value of the key', async () => {
    const client = await overtakenClient(batches)
    const values = new Map()
    const state = { apply: ({ key, value }) => values.set(key, value), clear: () => values.clear() }
    await new StateTopic({ client, topic: 't', transactionalId: 't', state }).catchUp()
    expect([values.get('a'), values.get('k')]).toEqual(['1', 'new'])
  })

  it('a connector gets it too', async () => {
    const client = await overtakenClient(batches)
    const values = []
    const range = await rangeOf(client, 't')
    for await (const records of readOwnKeys(client, 't', range, Buffer.from('k'))) {
      values.push(...records.map(({ value }) => `${value}`))
    }
    expect(values).toEqual(['new'])
  })
})
