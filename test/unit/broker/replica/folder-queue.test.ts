import { describe, expect, it } from 'vitest'
import { FolderQueue } from '../../../../src/broker/replica/folder-queue.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { ManualClock, turns } from '../../manual-clock.ts'

describe('FolderQueue', () => {
  it('runs the work of one folder in order, and that of other folders at the same time', async () => {
    const queue = new FolderQueue(new ManualClock())
    const events: string[] = []
    let open: () => void = () => {}
    const gate = new Promise<void>((resolve) => {
      open = resolve
    })
    const first = queue.run('a', async () => {
      await gate
      events.push('a1')
    })
    const second = queue.run('a', async () => void events.push('a2'))
    await queue.run('b', async () => void events.push('b1'))
    expect(events).toEqual(['b1'])
    open()
    await Promise.all([first, second])
    expect(events).toEqual(['b1', 'a1', 'a2'])
  })

  it('rejects work that fails, and the work that waited for it in the same folder', async () => {
    const queue = new FolderQueue(new ManualClock())
    const failing = queue.run('a', () => Promise.reject(new Error('no')))
    const following = queue.run('a', async () => {})
    await expect(failing).rejects.toThrow('no')
    await expect(following).rejects.toThrow('no')
    await queue.run('a', async () => {})
  })

  it('yields to others during a lot of work', async () => {
    const clock = new ManualClock()
    const queue = new FolderQueue(clock)
    let done = 0
    const all = Array.from({ length: 100 }, (_, index) =>
      queue.run(`${index}`, async () => {
        clock.advance(1)
        done++
      }),
    )
    await turns(1)
    expect(done).toBeGreaterThan(0)
    expect(done).toBeLessThan(20)
    await Promise.all(all)
    expect(done).toBe(100)
  })

  it('lets requests in after each slice, also in the middle of a turn', async () => {
    let done = 0
    class BusyClock extends NodeClock {
      override monotonicMs(): number {
        return done
      }
    }
    const queue = new FolderQueue(new BusyClock())
    const all = Array.from({ length: 100 }, (_, index) =>
      queue.run(`${index}`, async () => {
        done++
      }),
    )
    let most = 0
    while (done < all.length) {
      const before = done
      // Sockets are read once between two of these.
      await new Promise((resolve) => setImmediate(resolve))
      most = Math.max(most, done - before)
    }
    expect(most).toBeLessThanOrEqual(6)
  })

  it('runs only a few jobs at the same time', async () => {
    const queue = new FolderQueue(new ManualClock())
    let atWork = 0
    let most = 0
    const all = Array.from({ length: 50 }, (_, index) =>
      queue.run(`${index}`, async () => {
        most = Math.max(most, ++atWork)
        await new Promise((resolve) => setImmediate(resolve))
        atWork--
      }),
    )
    await Promise.all(all)
    expect(most).toBeGreaterThan(1)
    expect(most).toBeLessThanOrEqual(4)
  })

  it('starts other jobs while some only wait, but not in the same folders', async () => {
    const queue = new FolderQueue(new ManualClock())
    let open: () => void = () => {}
    const gate = new Promise<void>((resolve) => {
      open = resolve
    })
    const events: string[] = []
    const waiting = Array.from({ length: 10 }, (_, index) =>
      queue.run(`${index}`, async (leave) => {
        leave()
        await gate
        events.push('waited')
      }),
    )
    await queue.run('other', async () => void events.push('other'))
    const behind = queue.run('0', async () => void events.push('behind'))
    await turns()
    expect(events).toEqual(['other'])
    open()
    await Promise.all([...waiting, behind])
    expect(events.filter((event) => event === 'waited')).toHaveLength(10)
    expect(events.indexOf('behind')).toBeGreaterThan(events.indexOf('waited'))
  })
})
