import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { RETRY_MS } from '../../../../src/broker/log/disk-errors.ts'
import { PAGE_BYTES } from '../../../../src/broker/log/wal/format.ts'
import { NOW_MS } from '../../manual-clock.ts'
import { append, batchOf, checkpointText } from './harness.ts'
import { Machine, SEGMENT } from './timed-machine.ts'

const WAL = '/data/ottla-0.wal'
const HIGH_WATERMARKS = '/data/replication-offset-checkpoint'
const valueAt = (offset: number) => `value ${offset}.`

/** A directory whose first log is damaged. With nine logs, a stop keeps the write-ahead log. */
class Scene extends Machine {
  /** Writes a record for each letter: `s` goes to the write-ahead log, and `L` is too large. */
  static async of(sizes: string, partitions = 1, topic = {}): Promise<Scene> {
    const scene = new Scene(partitions, 'sync', topic)
    await scene.start()
    await scene.write('other', scene.logs.slice(1))
    await scene.add(sizes)
    return scene
  }

  async add(sizes: string): Promise<void> {
    const log = this.logs[0]!
    for (const size of sizes) {
      await this.write(valueAt(log.logEndOffset).padEnd(size === 'L' ? 270_000 : 0), [log])
    }
  }

  commit(): Promise<void> {
    return this.finish(this.manager.directories[0]!.checkpointHighWatermarks())
  }

  /** Flips a bit in the key of each record. */
  flip(path: string, offsets: number[]): void {
    const content = this.disk.readWhole(path)!
    for (const offset of offsets) this.disk.flipBit(path, content.indexOf(valueAt(offset)), 0)
  }

  /** Returns each offset of the first log that has its own record, and `x` for a damaged one. */
  async content(): Promise<string> {
    const log = this.logs[0]!
    const read = async (offset: number) => {
      const { chunks } = await log.read(offset, 1, log.durableOffset, true)
      return Buffer.concat(chunks).includes(valueAt(offset)) ? offset : '?'
    }
    const refused = ({ code }: { code: number }) => (code === ErrorCode.CORRUPT_MESSAGE ? 'x' : '!')
    const reads = Array.from({ length: log.logEndOffset }, (_, at) => read(at).catch(refused))
    return (await this.finish(Promise.all(reads))).join('')
  }

  /** Returns the files that were set aside, or those of them with the value of this record. */
  kept(offset?: number): string[] {
    const value = offset === undefined ? '' : valueAt(offset)
    const all = this.disk.files().filter((file) => /\.(damaged|cut)-\d+$/.test(file))
    return all.filter((file) => this.disk.readWhole(file)!.includes(value)).sort()
  }

  async expectReported(content: string): Promise<void> {
    const { code, text } = await this.tool('verify /data')
    expect(text).toContain(` ${content.split('x').length - 1} records `)
    expect(code).toBe(1)
  }
}

async function flipped(path: string, sizes: string, offsets: number[], end?: 'commit' | 'stop') {
  const scene = await Scene.of(sizes, end === 'stop' ? 9 : 1)
  if (end !== undefined) await scene[end]()
  scene.flip(path, offsets)
  return scene
}

describe.each<[string, string, () => Promise<Scene>]>([
  ['frames in the middle', '0x2x4', () => flipped(WAL, 'sssss', [1, 3])],
  ['the first frame', 'x12', () => flipped(WAL, 'sss', [0])],
  [
    'the last frames below the high watermark',
    '0x2xx',
    () => flipped(WAL, 'sssss', [1, 3, 4], 'commit'),
  ],
  ['the only frame', 'x', () => flipped(WAL, 's', [0], 'commit')],
  [
    'the last frame before a stop',
    '01x',
    async () => {
      const scene = await flipped(WAL, 'sss', [2], 'stop')
      scene.disk.damage(HIGH_WATERMARKS, 'missing', 0)
      return scene
    },
  ],
  [
    'a synced batch and the last frame',
    '0xx',
    async () => {
      const scene = await flipped(SEGMENT, 'sLs', [1], 'stop')
      scene.flip(WAL, [2])
      return scene
    },
  ],
  ['the last batch of a segment', '0x', () => flipped(SEGMENT, 'sL', [1], 'commit')],
  ['a batch before logged ones', '0x2', () => flipped(SEGMENT, 'sLs', [1], 'commit')],
  ['a batch before others in its segment', '0x234', () => flipped(SEGMENT, 'sLsLs', [1], 'commit')],
  [
    'the header of a batch',
    'x12',
    async () => {
      const scene = await flipped(SEGMENT, 'LsL', [], 'commit')
      scene.disk.flipBit(SEGMENT, 8, 6)
      return scene
    },
  ],
  [
    'the end of a sealed segment',
    '0x2',
    async () => {
      const scene = await Scene.of('sLL', 1, { 'segment.bytes': '300000' })
      await scene.commit()
      scene.disk.damage(SEGMENT, 'cut', 0.5)
      return scene
    },
  ],
])('damage to %s', (place, content, damaged) => {
  const grown = `${content}${content.length}`

  it('costs no other record and no offset, and is reported until it is given up', async () => {
    const scene = await damaged()
    scene.disk.cutPower('lost')
    const wal = scene.disk.readWhole(WAL)!
    await scene.expectReported(content)
    await scene.start()
    expect([scene.manager.wasClean, scene.manager.mayHaveLost]).toEqual([false, true])
    const { hasLostEnd, damage } = scene.logs[0]!
    expect([hasLostEnd, damage.length]).toEqual([
      content.endsWith('x'),
      content.match(/x+/g)?.length,
    ])
    expect(scene.env.lines.map(({ level }) => level)).toContain('error')
    await scene.add('s')
    await scene.start('lost')
    await scene.stop()
    await scene.start('lost')
    expect([await scene.content(), scene.manager.mayHaveLost]).toEqual([grown, false])
    await scene.stop()
    expect(scene.disk.readWhole(`${WAL}.damaged-1`)?.equals(wal)).toBe(true)
    await scene.expectReported(content)
    expect((await scene.tool('repair --give-up-damaged /data')).code).toBe(0)
    await scene.start('lost')
    expect([await scene.content(), scene.manager.mayHaveLost]).toEqual([
      grown.replaceAll('x', '?'),
      false,
    ])
    expect(await scene.tool('verify /data')).toEqual({
      code: 0,
      text: expect.stringContaining('the write-ahead log was set aside'),
    })
  })

  it.each(['repair', 'repair --give-up-damaged'])('costs no more after a %s', async (command) => {
    const scene = await damaged()
    scene.disk.cutPower('lost')
    await scene.tool(`${command} /data`)
    await scene.start('lost')
    expect(await scene.content()).toBe(content.replaceAll('x', command === 'repair' ? 'x' : '?'))
  })

  it('ends in the same way if the start crashes at any point', async () => {
    const scene = await damaged()
    for (const [index, disk] of (await scene.disksDuring(() => scene.start('lost'))).entries()) {
      for (const crash of [undefined, index % 2 === 0 ? 'lost' : 'random'] as const) {
        scene.disk.takeOver(disk)
        await scene.start(crash)
        const state = [await scene.content(), scene.manager.mayHaveLost]
        expect(state, `operation ${index}, ${crash}`).toEqual([content, true])
        expect(scene.kept()).toContain(`${WAL}.damaged-1`)
      }
    }
  })

  it.each([/\.log$/, /t-0/, /checkpoint/, /./])(
    'is not forgotten without space for %s',
    async (path) => {
      const scene = await damaged()
      const makeRoom = scene.disk.inject({ operation: 'write', path, code: 'ENOSPC' })
      await scene.start('lost')
      await scene.stop()
      await scene.start('lost')
      expect((await scene.start('lost')).logEndOffset).toBe(content.length)
      makeRoom()
      await scene.finish(scene.world.sleep(4 * RETRY_MS))
      expect(scene.logs[0]!.durableOffset).toBe(content.length)
      await scene.add('s')
      await scene.start('lost')
      expect(await scene.content()).toBe(grown)
      if (place.includes('frame')) expect(scene.kept().join()).toContain(WAL)
    },
  )
})

describe('no record is lost', () => {
  it.each([3, 14, 22, 30, PAGE_BYTES + 20])(
    'with byte %d, of the header or the topic id',
    async (at) => {
      const scene = await Scene.of('sss')
      scene.disk.flipBit(WAL, at, 2)
      await scene.start('lost')
      expect([await scene.content(), scene.kept()]).toEqual(['012', [`${WAL}.damaged-1`]])
    },
  )

  it('with logged batches that are damaged before a large one', async () => {
    const scene = await flipped(SEGMENT, 'ssssLs', [1, 3])
    for (const crash of ['lost', 'lost'] as const) await scene.start(crash)
    expect([await scene.content(), scene.kept()]).toEqual(['012345', []])
  })

  it('with a logged batch that is damaged two segments before the end', async () => {
    const scene = await Scene.of('sLs', 1, { 'segment.bytes': '270100' })
    expect(scene.logs[0]!.segmentCount).toBe(3)
    scene.flip(SEGMENT, [0])
    await scene.start()
    expect([await scene.content(), scene.kept()]).toEqual(['012', []])
  })

  it('if a later frame fills a gap', async () => {
    const scene = await Scene.of('s')
    const log = await scene.start(undefined, { 'ottla.log.wal.max.bytes': '200000' })
    // The first does not fit into a frame, and the process is killed before its sync.
    for (const value of [valueAt(1).padEnd(150_000), valueAt(2)]) {
      append(log, value)
      await scene.finish(scene.world.sleep(1))
    }
    await scene.start()
    await scene.commit()
    await scene.start('lost')
    expect([await scene.content(), scene.manager.mayHaveLost]).toEqual(['012', false])
  })
})

describe('what looks like a torn write', () => {
  it.each([
    ['the last frame', WAL, 'sss', 2, `${WAL}.cut-`],
    ['a frame behind a gap', SEGMENT, 'sLs', 1, `${WAL}.cut-`],
    ['the end of a segment', SEGMENT, 'ssL', 2, `${SEGMENT}.cut-`],
    ['a later segment', SEGMENT, 'sLL', 1, SEGMENT.replace('0.log', '2.log.cut-')],
  ])('is kept: %s', async (_, path, sizes, offset, kept) => {
    const scene = await Scene.of(sizes, 1, { 'segment.bytes': '300000' })
    scene.flip(path, [offset])
    for (const disk of await scene.disksDuring(() => scene.start('lost'))) {
      scene.disk.takeOver(disk)
      expect((await scene.start('lost')).logEndOffset).toBe(offset)
      expect(scene.kept(2).join()).toContain(kept)
    }
    expect([scene.manager.mayHaveLost, (await scene.tool('verify /data')).code]).toEqual([false, 0])
  })

  it.each(['torn', 'zeroed'] as const)('is not kept if it is only %s', async (crash) => {
    const scene = await Scene.of('s')
    await scene.finish(scene.logs[0]!.flush())
    await scene.add('s'.repeat(20))
    if (crash === 'zeroed') append(scene.logs[0]!, 'never durable')
    await scene.finish(scene.world.sleep(1))
    expect([(await scene.start(crash)).logEndOffset, scene.kept()]).toEqual([21, []])
  })
})

it('keeps the write-ahead logs of the last three starts that found damage', async () => {
  const scene = await Scene.of('')
  for (const offset of [0, 2, 4, 6]) {
    await scene.add('ss')
    scene.flip(WAL, [offset])
    await scene.start()
  }
  expect(await scene.content()).toBe('01234567')
  expect(scene.kept()).toEqual([2, 3, 4].map((number) => `${WAL}.damaged-${number}`))
  expect((await scene.tool(`dump --records ${WAL}.damaged-4`)).text).toContain(valueAt(7))
})

it('a damaged header that had been erased brings back no truncated record', async () => {
  const scene = await Scene.of('sss')
  await scene.finish(scene.logs[0]!.truncateTo(1))
  scene.disk.flipBit(WAL, 14, 0)
  await scene.start('lost')
  expect(await scene.content()).toBe('0')
})

it('lost records keep the leader epochs that the stop has recorded', async () => {
  const scene = await Scene.of('s', 9)
  append(scene.logs[0]!, valueAt(1), NOW_MS, 4)
  await scene.stop()
  scene.flip(WAL, [1])
  expect((await scene.start('lost')).endOffsetForEpoch(4)).toEqual({ epoch: 4, endOffset: 2 })
})

describe('a high watermark shows no damage', () => {
  it('with flush policy os', async () => {
    const scene = new Scene(1, 'os')
    await scene.start()
    await scene.add('ss')
    await scene.commit()
    const log = await scene.start('lost')
    expect([log.append(batchOf(['a']), 'client', 1).baseOffset, log.damage]).toEqual([0, []])
    expect(JSON.stringify(scene.env.lines)).toContain('records that were not synced')
  })

  it('if Kafka has written it', async () => {
    const scene = await flipped(WAL, 'ss', [1], 'commit')
    const plain = Buffer.from(checkpointText(scene.disk, HIGH_WATERMARKS))
    await scene.finish(scene.disk.replaceWhole(HIGH_WATERMARKS, plain))
    await scene.start('lost')
    expect([await scene.content(), scene.manager.mayHaveLost]).toEqual(['0', true])
  })
})

it.each(['.index', '.timeindex', '.txnindex'])(
  'verify passes a torn %s, which a start rebuilds',
  async (suffix) => {
    const scene = await Scene.of('sLL', 9)
    await scene.stop()
    scene.disk.open(SEGMENT.replace('.log', suffix), 'create').writeSync(Buffer.alloc(34, 0x7f), 0)
    const text = expect.stringContaining('the next start rebuilds it')
    expect(await scene.tool('verify /data')).toEqual({ code: 0, text })
    await scene.start()
    await scene.finish(scene.manager.checkpoint())
    expect((await scene.tool('verify /data')).text).toMatch(/^9 partitions.*no records lost\n$/)
  },
)
