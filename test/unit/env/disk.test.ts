import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import * as fc from 'fast-check'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type Disk, DiskError } from '../../../src/env/env.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'
import { SimulatedDisk } from '../../sim/disk.ts'

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-disk-'))
afterAll(() => fs.rmSync(scratch, { recursive: true }))

let directories = 0

/** An empty directory on each kind of disk. */
const kinds: readonly (readonly [string, () => { disk: Disk; home: string }])[] = [
  ['NodeDisk', () => withHome(new NodeDisk(), path.join(scratch, `home-${directories++}`))],
  ['MemoryDisk', () => withHome(new MemoryDisk(), '/home')],
  ['SimulatedDisk', () => withHome(new SimulatedDisk({ seed: 1 }), '/home')],
]

function withHome(disk: Disk, home: string): { disk: Disk; home: string } {
  disk.makeDirectory(home)
  return { disk, home }
}

function codeOf(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    if (error instanceof DiskError) return error.code
    throw error
  }
  return 'no error'
}

describe('a place where no directory can be created', () => {
  it.runIf(process.platform === 'linux')('causes an error and does not block', () => {
    expect(() => new NodeDisk().makeDirectory('/proc/none/of/this')).toThrow(DiskError)
  })
})

describe('a file system that has no sync for directories', () => {
  it.runIf(process.platform === 'linux')('can have a log directory mounted in it', async () => {
    await expect(new NodeDisk().syncDirectory('/proc')).resolves.toBeUndefined()
  })
})

describe.runIf(process.platform === 'linux')('overwriting pages', () => {
  const page = (letter: string) => Buffer.alloc(4096, letter)
  async function threePages() {
    const file = new NodeDisk().open(path.join(scratch, `pages-${directories++}`), 'create')
    onTestFinished(() => file.close())
    await file.write([page('a'), page('a'), page('a')], 0)
    return file
  }
  const EXT4 = 0xef53
  const onExt4 = it.runIf(fs.statfsSync(scratch).type === EXT4)

  onExt4('stores them through a descriptor that syncs, and later reads see them', async () => {
    const file = await threePages()
    const write = vi.spyOn(fs, 'write')
    onTestFinished(() => write.mockRestore())
    expect(await file.overwrite(page('b'), 4096)).toBe(true)
    const info = fs.readFileSync(`/proc/self/fdinfo/${write.mock.calls[0]![0]}`, 'utf8')
    expect(Number.parseInt(/flags:\s(\d+)/.exec(info)![1]!, 8) & fs.constants.O_DSYNC).not.toBe(0)
    expect(fs.readFileSync(file.path)).toEqual(Buffer.concat([page('a'), page('b'), page('a')]))
  })

  onExt4('declines what is too large, or what the file system refuses', async () => {
    const file = await threePages()
    expect(await file.overwrite(Buffer.alloc(4 * 2 ** 20), 0)).toBe(false)
    expect(await file.overwrite(page('b'), 1)).toBe(false)
  })
})

describe('a file that another program has open on Windows', () => {
  it('is replaced and renamed once it is closed', async () => {
    const { disk, home } = withHome(new NodeDisk(), path.join(scratch, 'windows'))
    const { platform } = process
    Object.defineProperty(process, 'platform', { value: 'win32' })
    const rename = vi.spyOn(fs, 'renameSync')
    const isHeld = () => {
      throw Object.assign(new Error('held'), { code: 'EPERM' })
    }
    try {
      rename.mockImplementationOnce(isHeld).mockImplementationOnce(isHeld)
      await disk.replaceWhole(`${home}/a`, Buffer.from('1'))
      rename.mockImplementationOnce(isHeld)
      disk.rename(`${home}/a`, `${home}/b`)
    } finally {
      rename.mockRestore()
      Object.defineProperty(process, 'platform', { value: platform })
    }
    expect(disk.list(home).map(({ name }) => name)).toEqual(['b'])
  })
})

describe('a disk in memory on Windows', () => {
  it('finds files by either separator, and copies them', async () => {
    const disk = new MemoryDisk()
    disk.makeDirectory('C:\\data')
    disk.makeDirectory('C:\\data/t-0')
    await disk.replaceWhole('C:\\data\\t-0\\a', Buffer.from('1'))
    disk.rename('C:\\data/t-0/a', 'C:\\data\\t-0\\b')
    expect(disk.list('C:/data/t-0').map(({ name }) => name)).toEqual(['b'])
    const image = disk.image('C:\\data')
    expect([...image.keys()]).toEqual(['/t-0/b'])
    const copy = new MemoryDisk(new Map([['\\memory\\t-0\\b', Buffer.from('1')]]))
    expect(copy.readWhole('/memory/t-0/b')?.toString()).toBe('1')
  })
})

describe('a disk in memory with a capacity', () => {
  const MIB = 1024 * 1024

  function filled(): MemoryDisk {
    const disk = new MemoryDisk()
    disk.capacityBytes = MIB
    disk.makeDirectory('/home/d')
    disk.open('/home/d/f', 'create').writeSync(Buffer.alloc(MIB, 1), 0)
    return disk
  }

  it('is full when the files take as much, and keeps what it has', async () => {
    const disk = filled()
    expect(disk.space()).toEqual({ freeBytes: 0, totalBytes: MIB })
    const file = disk.open('/home/d/f', 'existing')
    expect(codeOf(() => file.writeSync(Buffer.alloc(10), MIB - 9))).toBe('ENOSPC')
    await expect(disk.replaceWhole('/home/g', Buffer.alloc(10))).rejects.toThrow('ENOSPC')
    await expect(disk.replaceWhole('/none/g', Buffer.alloc(0))).rejects.toThrow('ENOENT')
    file.writeSync(Buffer.alloc(10, 2), MIB - 10)
    expect(disk.readWhole('/home/d/f')?.subarray(-11)).toEqual(
      Buffer.from([1, ...Array(10).fill(2)]),
    )
  })

  it.each<[string, (disk: MemoryDisk) => unknown]>([
    ['a file is removed, even if it is open', (disk) => disk.remove('/home/d/f')],
    ['a directory is removed', (disk) => disk.remove('/home')],
    ['a file is truncated', (disk) => disk.open('/home/d/f', 'existing').truncate(0)],
    [
      'a file takes the place of another',
      (disk) => {
        disk.open('/home/g', 'create')
        disk.rename('/home/g', '/home/d/f')
      },
    ],
  ])('has its space back as soon as %s', async (_, free) => {
    const disk = filled()
    const open = disk.open('/home/d/f', 'existing')
    await free(disk)
    expect(disk.space().freeBytes).toBe(MIB)
    // Twice, since what is gone must not be given back again.
    await disk.remove('/home')
    open.writeSync(Buffer.alloc(0), 0)
    expect(disk.space().freeBytes).toBe(MIB)
  })

  it('counts what is allocated, through any number of changes', async () => {
    const disk = new MemoryDisk()
    disk.capacityBytes = 10 * MIB
    disk.makeDirectory('/home')
    const change = fc.record({
      name: fc.constantFrom('a', 'b'),
      kind: fc.constantFrom('write', 'truncate', 'remove', 'replace'),
      at: fc.nat(200_000),
      size: fc.nat(100_000),
    })
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 20 }), async (changes) => {
        for (const { name, kind, at, size } of changes) {
          const path = `/home/${name}`
          if (kind === 'remove') await disk.remove(path)
          else if (kind === 'replace') await disk.replaceWhole(path, Buffer.alloc(size))
          else if (kind === 'truncate') disk.open(path, 'create').truncate(at)
          else disk.open(path, 'create').writeSync(Buffer.alloc(size), at)
          const sizes = disk.list('/home').map(({ sizeBytes }) => sizeBytes)
          const used = 10 * MIB - disk.space().freeBytes
          const contentBytes = sizes.reduce((sum, next) => sum + next, 0)
          expect(used).toBeGreaterThanOrEqual(contentBytes)
          // A file has at most one chunk of 64 KiB that is not full.
          expect(used).toBeLessThanOrEqual(contentBytes + sizes.length * 65_536)
        }
        await disk.remove('/home/a')
        await disk.remove('/home/b')
        expect(disk.space().freeBytes).toBe(10 * MIB)
      }),
    )
  })
})

describe.each(kinds)('%s', (_, make) => {
  it('creates directories with their parents, and lists names in order', () => {
    const { disk, home } = make()
    disk.makeDirectory(`${home}/b/c/d`)
    disk.makeDirectory(`${home}/b/c/d`)
    disk.open(`${home}/a`, 'create').writeSync(Buffer.from('12345'), 0)
    expect(disk.list(home)).toMatchObject([
      { name: 'a', isDirectory: false, sizeBytes: 5 },
      { name: 'b', isDirectory: true, sizeBytes: 0 },
    ])
    expect(disk.list(`${home}/none`)).toEqual([])
  })

  it('reports missing files with the error code of the system', () => {
    const { disk, home } = make()
    expect(codeOf(() => disk.open(`${home}/none`, 'existing'))).toBe('ENOENT')
    expect(codeOf(() => disk.open(`${home}/none`, 'read'))).toBe('ENOENT')
    expect(codeOf(() => disk.open(`${home}/none/file`, 'create'))).toBe('ENOENT')
    expect(codeOf(() => disk.rename(`${home}/none`, `${home}/other`))).toBe('ENOENT')
    expect(disk.readWhole(`${home}/none`)).toBeUndefined()
  })

  it('reads and writes at any position, synchronously and asynchronously', async () => {
    const { disk, home } = make()
    const file = disk.open(`${home}/f`, 'create')
    let model = Buffer.alloc(0)
    const write = (bytes: Buffer, position: number) => {
      const next = Buffer.alloc(Math.max(model.length, position + bytes.length))
      model.copy(next)
      bytes.copy(next, position)
      model = next
    }
    const action = fc.record({
      position: fc.nat(200_000),
      sizes: fc.array(fc.nat(70_000), { minLength: 1, maxLength: 4 }),
      kind: fc.constantFrom('sync', 'async', 'truncate'),
      fill: fc.integer({ min: 1, max: 255 }),
    })
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 6 }), async (actions) => {
        for (const { position, sizes, kind, fill } of actions) {
          const chunks = sizes.map((size, index) => Buffer.alloc(size, fill + index))
          if (kind === 'truncate') {
            file.truncate(position)
            model = Buffer.concat([model, Buffer.alloc(200_000)]).subarray(0, position)
          } else if (kind === 'async') {
            await file.write(chunks, position)
            write(Buffer.concat(chunks), position)
          } else {
            file.writeSync(chunks[0]!, position)
            write(chunks[0]!, position)
          }
        }
        await file.sync()
        // Writing zero bytes beyond the end does not extend a file.
        model = model.subarray(0, file.sizeBytes())
        const whole = Buffer.alloc(model.length + 10, 1)
        expect(file.readSync(whole, 0)).toBe(model.length)
        expect(whole.subarray(0, model.length).equals(model)).toBe(true)
        const part = Buffer.alloc(1000)
        const from = Math.floor(model.length / 3)
        const count = await file.read(part, from)
        expect(part.subarray(0, count).equals(model.subarray(from, from + 1000))).toBe(true)
      }),
      { numRuns: 30 },
    )
    file.close()
    file.close()
  })

  it('writes more chunks than the kernel accepts in one call', async () => {
    const { disk, home } = make()
    const file = disk.open(`${home}/f`, 'create')
    const pieces = Array.from({ length: 3_000 }, (_, i) => Buffer.from(`piece ${i};`))
    await file.write([...pieces, Buffer.alloc(0)], 3)
    expect(disk.readWhole(`${home}/f`)).toEqual(Buffer.concat([Buffer.alloc(3), ...pieces]))
  })

  it('reads nothing beyond the end of a file', async () => {
    const { disk, home } = make()
    const file = disk.open(`${home}/f`, 'create')
    file.writeSync(Buffer.from('abc'), 0)
    expect(file.readSync(Buffer.alloc(4), 3)).toBe(0)
    expect(await file.read(Buffer.alloc(4), 100)).toBe(0)
  })

  it('replaces a whole file', async () => {
    const { disk, home } = make()
    await disk.replaceWhole(`${home}/f`, Buffer.from('first, and long'))
    await disk.replaceWhole(`${home}/f`, Buffer.from('second'))
    expect(disk.readWhole(`${home}/f`)?.toString()).toBe('second')
    expect(disk.list(home)).toHaveLength(1)
  })

  it('renames files and directories; open files follow', async () => {
    const { disk, home } = make()
    disk.makeDirectory(`${home}/from`)
    const file = disk.open(`${home}/from/f`, 'create')
    disk.rename(`${home}/from`, `${home}/to`)
    file.writeSync(Buffer.from('later'), 0)
    await disk.syncDirectory(home)
    expect(disk.readWhole(`${home}/to/f`)?.toString()).toBe('later')
    expect(disk.list(`${home}/from`)).toEqual([])
  })

  it('removes files, directories and missing files, while open files stay readable', async () => {
    const { disk, home } = make()
    disk.makeDirectory(`${home}/d/e`)
    const file = disk.open(`${home}/d/e/f`, 'create')
    file.writeSync(Buffer.from('still here'), 0)
    await disk.remove(`${home}/d`)
    await disk.remove(`${home}/d`)
    expect(disk.list(home)).toEqual([])
    const back = Buffer.alloc(10)
    expect(file.readSync(back, 0)).toBe(10)
    expect(back.toString()).toBe('still here')
  })

  it('reports free and total space', async () => {
    const { disk, home } = make()
    const { freeBytes, totalBytes } = await disk.space(home)
    expect(freeBytes).toBeGreaterThan(0)
    expect(totalBytes).toBeGreaterThanOrEqual(freeBytes)
  })

  it('locks a directory for one holder at a time', async () => {
    const { disk, home } = make()
    const lock = await disk.lockDirectory(home)
    await expect(disk.lockDirectory(home)).rejects.toThrow(`${home} is in use by`)
    lock.release()
    lock.release()
    const again = await disk.lockDirectory(home)
    again.release()
  })
})

it('counts blocks in their own unit, and not in the size of a transfer', async () => {
  const real = fs.statfsSync(scratch)
  const mount = { ...real, bsize: 2 ** 20, frsize: 512 }
  const statfs = vi.spyOn(fs.promises, 'statfs').mockResolvedValue(mount)
  onTestFinished(() => statfs.mockRestore())
  expect(await new NodeDisk().space(scratch)).toEqual({
    freeBytes: real.bavail * 512,
    totalBytes: real.blocks * 512,
  })
})
