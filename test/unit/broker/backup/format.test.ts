import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { decodeContent, encodeContent } from '../../../../src/broker/backup/format.ts'
import { decodeOwner, encodeOwner, UnreadableObject } from '../../../../src/broker/tiered/owner.ts'
import { TimeBudget } from '../../../../src/env/time-budget.ts'
import { ManualClock } from '../../manual-clock.ts'

const sample = (key: string) => readFileSync(new URL(`format-1/sample/${key}`, import.meta.url))
const budget = new TimeBudget(new ManualClock())

function* spoilt(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at++) {
    const changed = Buffer.from(bytes)
    changed[at]! ^= 1
    yield changed
    yield bytes.subarray(0, at)
  }
}

it('writes the format 1 as it was', async () => {
  const [metadata, owner] = [sample('backup/0/metadata'), sample('owner')]
  expect(await encodeContent(await decodeContent('k', metadata, budget), budget)).toEqual(metadata)
  expect(encodeOwner(decodeOwner('k', owner))).toEqual(owner)
})

it('notices any changed byte, and any missing end', async () => {
  for (const bytes of spoilt(sample('backup/0/brokers/1'))) {
    await expect(decodeContent('k', bytes, budget)).rejects.toBeInstanceOf(UnreadableObject)
  }
  const owner = Buffer.from(sample('owner').toString().trimEnd())
  for (const bytes of spoilt(owner)) expect(() => decodeOwner('k', bytes)).toThrow(UnreadableObject)
})

it('refuses an owner of a later release', () => {
  expect(() => decodeOwner('k', Buffer.from('{"version":2}'))).toThrow('of a later release')
})
