import { describe, expect, it } from 'vitest'
import { ScrapeQueue } from '../../../src/launch/scrape-queue.ts'

const turn = () => new Promise((resolve) => setImmediate(resolve))

function scraper(queue: ScrapeQueue, remoteAddress: string, work = Promise.resolve()) {
  const { promise: closed, close } = closable()
  const state = { isStarted: false, close, refusal: undefined as unknown }
  const client = { remoteAddress, onClose: (run: () => void) => void closed.then(run) }
  const respond = () => {
    state.isStarted = true
    return work
  }
  queue.run(client, respond).catch((error: unknown) => {
    state.refusal = error
  })
  return state
}

function closable() {
  let close = () => {}
  const promise = new Promise<void>((resolve) => {
    close = resolve
  })
  return { promise, close }
}

describe('scrapes', () => {
  it('run four at a time, and two of one address', async () => {
    const queue = new ScrapeQueue()
    const all = [...'aaabbc'].map((address) => scraper(queue, address))
    const started = () => all.map(({ isStarted }) => Number(isStarted)).join('')
    await turn()
    expect(started()).toBe('110110')
    all[3]?.close()
    await turn()
    expect(started()).toBe('110111')
    all[0]?.close()
    await turn()
    expect(started()).toBe('111111')
  })

  it('keep their turn while they work for a client that has left', async () => {
    const queue = new ScrapeQueue()
    const work = closable()
    const [first, , left, next] = [...'aaaa'].map((each) => scraper(queue, each, work.promise))
    first?.close()
    left?.close()
    await turn()
    expect(next?.isStarted).toBe(false)
    work.close()
    await turn()
    expect([left?.isStarted, next?.isStarted]).toEqual([false, true])
  })

  it('are refused when 64 of the same address wait', async () => {
    const queue = new ScrapeQueue()
    const all = Array.from({ length: 67 }, () => scraper(queue, 'a'))
    await turn()
    expect(all.flatMap(({ refusal }) => refusal ?? [])).toMatchObject([{ status: 503 }])
  })
})
