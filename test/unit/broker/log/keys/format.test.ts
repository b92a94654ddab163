import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { KeyHasher } from '../../../../../src/broker/log/keys/key-hasher.ts'
import { Run } from '../../../../../src/broker/log/keys/run.ts'
import { RunFiles } from '../../../../../src/broker/log/keys/run-files.ts'
import { readSummary } from '../../../../../src/broker/log/keys/run-format.ts'
import { logsCommand } from '../../../../../src/cli/logs/command.ts'
import type { LogsCommand } from '../../../../../src/cli/logs/options.ts'
import { styleFor } from '../../../../../src/cli/style.ts'
import { MemoryDisk } from '../../../../../src/env/memory/memory-disk.ts'
import { Indexed } from './indexed.ts'

it('reads a run of version 1', async () => {
  const disk = new MemoryDisk()
  const sample = readFileSync(new URL('samples/run-1.bin', import.meta.url))
  await disk.replaceWhole('/run', sample)
  const summary = await readSummary(disk.open('/run', 'read'))
  expect(summary).toMatchObject({ from: 0, to: 7, count: 7, keyCount: 3 })
  const run = new Run(new RunFiles(disk), '/run', summary, sample.length)
  const hash = new KeyHasher(summary.secret).hashOf(Buffer.from('account-0'))
  const offsets: number[] = []
  run.walk({ hash, from: 0, to: 7, oldestFirst: true }, (offset) => offsets.push(offset) > 0)
  expect(offsets).toEqual([0, 3, 6])
})

it('each bit of a key and of the secret changes about half of each word of the hash', () => {
  const bytes = Buffer.from('the secret here!account-12345')
  const hashOf = (all: Buffer) =>
    Object.values(new KeyHasher(all.subarray(0, 16)).hashOf(all.subarray(16)))
  const before = hashOf(bytes)
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const changed = Buffer.from(bytes)
    changed[bit >> 3]! ^= 1 << (bit & 7)
    for (const [word, value] of hashOf(changed).entries()) {
      const flipped = ((value ^ before[word]!) >>> 0).toString(2).replaceAll('0', '').length
      expect(Math.abs(flipped - 16)).toBeLessThan(13)
    }
  }
})

it('ottla logs finds and removes a damaged file, and all files when it gives up records', () =>
  Indexed.run({ 'segment.bytes': '500' }, async (t) => {
    const paths = [t.log.directory]
    const run = async (command: LogsCommand) => {
      let text = ''
      const write = async (more: string) => {
        text += more
      }
      await logsCommand(command, { disk: t.disk, style: styleFor(false), write })
      return text
    }
    const verify = () => run({ name: 'logs verify', paths, deep: false })
    await t.fill(50, 50)
    await t.stop()
    expect(await verify()).not.toContain('keyindex')
    const [first, ...others] = t.files
    t.disk.flipBit(first!, 40, 1)
    expect(await verify()).toMatch(/keyindex.*the checksum of page 0 is wrong/)
    await run({ name: 'logs repair', paths, giveUpDamaged: false })
    expect(t.files).toEqual(others)
    t.disk.flipBit(`${t.log.directory}/${'0'.repeat(20)}.log`, 65, 1)
    await run({ name: 'logs repair', paths, giveUpDamaged: true })
    expect(t.files).toEqual([])
    await t.start()
    expect(await t.read('k0')).toMatchObject({ records: [], expectedOffset: -1 })
    expect(await t.offsets('k1')).toEqual([1])
  }))
