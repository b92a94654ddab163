import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { OttlaProcess } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { SERVE, summaryOf } from './compacted.ts'

it.each([14, 15])(
  'format %i opens with what compaction and a deletion have removed',
  async (format) => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    extract(`format-${format}`, 'compacted', folder)
    const removed = () => ({
      compaction: summaryOf(folder, 'state')?.compaction,
      deletedEpochs: summaryOf(folder, 'trimmed')?.deletedEpochs,
      deletion: summaryOf(folder, 'trimmed')?.deletion,
    })
    const before = removed()
    expect(before.compaction?.droppedOffset).toBeGreaterThan(2)
    expect(before.deletedEpochs).toMatchObject([{ endOffset: 1 }])
    expect(before.deletion).toEqual(format === 14 ? undefined : before.deletedEpochs[0])

    const node = new OttlaProcess(
      [...SERVE, '-p', '0', '--set', 'log.cleaner.enable=false'],
      folder,
    )
    const { addresses } = await node.ready()
    const words = ['consume', 'state', '--from', 'start', '-e', '-b', addresses.join(), '-f', '%k ']
    const { stdout } = await new OttlaProcess(words, folder).end()
    expect(new Set(stdout.trim().split(' '))).toEqual(new Set(['stays', 'busy']))
    node.process.kill()
    await node.end()
    expect(removed()).toEqual(before)
  },
)
