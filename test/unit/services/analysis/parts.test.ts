import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { FieldShares } from '../../../../src/services/analysis/field-shares.ts'
import { strataOf } from '../../../../src/services/analysis/strata.ts'

it('strata have every offset once, in order', async () => {
  const bounds = fc.array(fc.tuple(fc.nat(20), fc.nat(30)), { maxLength: 6 })
  const offsetsOf = ({ partition, start, end }) =>
    Array.from({ length: end - start }, (_, index) => `${partition}:${start + index}`)
  await fc.assert(
    fc.property(bounds, fc.integer({ min: 1, max: 64 }), (all, count) => {
      const ranges = all.map(([start, size], partition) => ({
        partition,
        start,
        end: start + size,
      }))
      const strata = strataOf(ranges, count)
      expect(strata.length).toBeLessThanOrEqual(count)
      expect(strata.flat().flatMap(offsetsOf)).toEqual(ranges.flatMap(offsetsOf))
    }),
  )
})

it('a field has the bytes of its name and value, in any JSON', { tags: 'system' }, async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ stringUnit: 'binary' }), fc.nat(2), (value, indent) => {
      const json = Buffer.from(JSON.stringify({ first: value, last: 1 }, null, indent))
      const compact = Buffer.byteLength(JSON.stringify({ first: value, last: 1 }))
      const shares = new FieldShares()
      shares.addJson(json, json, undefined)
      const bytesOf = (name: string) => shares.fields().find(({ path }) => path === name)?.bytes
      expect(bytesOf('last')).toBe(indent === 0 ? 8 : 9)
      if (indent === 0) expect(bytesOf('first')).toBe(compact - '{,"last":1}'.length)
      expect(shares.values().whitespaceShare).toBeCloseTo(1 - compact / json.length, 3)
    }),
  )
})
