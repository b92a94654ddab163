import { expect, it } from 'vitest'
import { matchesPattern } from '../../../src/base/name-pattern.ts'

it.each([
  ['orders', 'orders', true],
  ['orders', 'orders-dlt', false],
  ['orders*', 'orders', true],
  ['orders-*', 'orders-7f3a', true],
  ['*-dlt', 'orders-dlt', true],
  ['*-dlt', 'orders-dlt-2', false],
  ['*', '', true],
  ['a**b*c', 'a-c-b-c', true],
  ['a*b*c', 'a-c-b', false],
  ['ab*ba', 'aba', false],
  ['*ab*b', 'ab', false],
  ['a.c', 'abc', false],
])('%s on %s: %s', (pattern, name, matches) => {
  expect(matchesPattern(pattern, name)).toBe(matches)
})
