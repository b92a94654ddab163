import { describe, expect, it } from 'vitest'
import { coordinatorPartition, javaHash } from '../../../../src/broker/coordinator/java-hash.ts'

// From java.lang.String.hashCode, and the partition that Kafka chooses out of 50.
const cases: readonly (readonly [text: string, hash: number, partition: number])[] = [
  ['', 0, 0],
  ['a', 97, 47],
  ['group', 98629247, 47],
  ['my-group', -1906497762, 12],
  ['polygenelubricants', -2147483648, 0],
  ['größe', 98762257, 7],
  ['😀', 1772899, 49],
  ['test-group-1', 2060176936, 36],
]

describe('javaHash', () => {
  it.each(cases)('of %j is %i', (text, hash) => {
    expect(javaHash(text)).toBe(hash)
  })
})

describe('coordinatorPartition', () => {
  it.each(cases)('of %j with hash %i is %i', (text, _hash, partition) => {
    expect(coordinatorPartition(text, 50)).toBe(partition)
  })
})
