import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { PersistentMap } from '../../../../src/broker/metadata/persistent-map.ts'

const change = (...entries: [string, number | undefined][]) => new Map(entries)

describe('PersistentMap', () => {
  it('behaves like a Map under random changes, and leaves all older versions unchanged', async () => {
    const key = fc.integer({ min: 0, max: 300 }).map((number) => `topic-${number}`)
    const batch = fc.array(fc.tuple(key, fc.option(fc.nat(), { nil: undefined })), {
      maxLength: 120,
    })
    await fc.assert(
      fc.property(fc.array(batch, { maxLength: 12 }), (batches) => {
        const versions: { map: PersistentMap<number>; model: Map<string, number> }[] = []
        let map = PersistentMap.empty<number>()
        let model = new Map<string, number>()
        for (const changes of batches) {
          map = map.with(new Map(changes))
          model = new Map(model)
          for (const [name, value] of new Map(changes)) {
            if (value === undefined) model.delete(name)
            else model.set(name, value)
          }
          versions.push({ map, model })
        }
        for (const version of versions) {
          expect(version.map.size).toBe(version.model.size)
          expect(new Map(version.map)).toEqual(version.model)
          for (const name of version.model.keys()) {
            expect(version.map.get(name)).toBe(version.model.get(name))
            expect(version.map.has(name)).toBe(true)
          }
        }
      }),
    )
  })

  it('iterates in the same order with every method', () => {
    const map = PersistentMap.empty<number>().with(change(['a', 1], ['b', 2]))
    const seen: [string, number][] = []
    map.forEach((value, name) => {
      seen.push([name, value])
    })
    expect(seen).toEqual([...map])
    expect([...map.keys()]).toEqual(['a', 'b'])
    expect([...map.values()]).toEqual([1, 2])
  })

  it('has no __proto__ or constructor until they are added', () => {
    const map = PersistentMap.empty<number>()
    expect(map.has('__proto__')).toBe(false)
    expect(map.get('constructor')).toBeUndefined()
    expect(map.with(change(['__proto__', 1])).get('__proto__')).toBe(1)
  })

  it('shares unchanged buckets', () => {
    const entries = Array.from({ length: 10_000 }, (_, index): [string, { id: number }] => [
      `topic-${index}`,
      { id: index },
    ])
    const map = PersistentMap.empty<{ id: number }>().with(new Map(entries))
    let version = map
    for (let index = 0; index < 5_000; index++) {
      version = version.with(new Map([[`topic-${index}`, undefined]]))
    }
    expect(map.size).toBe(10_000)
    expect(version.size).toBe(5_000)
    expect(version.get('topic-5000')).toBe(map.get('topic-5000'))
    expect(version.get('topic-4999')).toBeUndefined()
  })
})
