import { expect } from 'vitest'
import { DAY_MS } from '../../../src/config/keys/row.ts'
import { eventually } from '../../unit/mirror/side.ts'
import { ageOf, type Part } from './year.ts'

export const INIT = `
records:
  - { topic: greetings, key: greeting, values: [hello, { to: you }] }
`

export const initFile: Part = async (year) => {
  const loadedMs = Date.now()
  return async () => {
    const start = ageOf(loadedMs) > year.retentionMs ? 2 : 0
    await eventually(() => year.side.range('greetings')).toEqual([start, 2])
  }
}

export const keyIndex: Part = async (year, oneIn) => {
  const stores = [
    { name: 'accounts', keptMs: Infinity, configs: { 'retention.ms': -1 } },
    { name: 'carts', keptMs: 20 * DAY_MS, configs: { 'retention.ms': 20 * DAY_MS } },
  ].map((each) => ({ last: new Map<string, { offset: number; atMs: number }>(), ...each }))
  await year.broker.createTopics(
    stores.map(({ name, configs }) => ({ name, configs: { 'ottla.key.index': true, ...configs } })),
  )

  return async () => {
    for (const { name, keptMs, last } of stores) {
      for (const key of ['alice', 'bob', 'carol']) {
        const { offset = -1, atMs = 0 } = last.get(key) ?? {}
        const found = (await year.broker.get(name, key))?.offset ?? -1
        expect(ageOf(atMs) < keptMs ? [offset] : [offset, -1]).toContain(found)
        if (!oneIn(4)) continue
        const append = (expectedOffset: number) =>
          year.broker.produce(name, [{ key, value: year.step, expectedOffset }])
        const [stored] = await append(found)
        await expect(append(found)).rejects.toMatchObject({ name: 'ConflictError' })
        last.set(key, { offset: stored!.offset, atMs: Date.now() })
      }
    }
  }
}
