import type { HttpRequest } from '../env/env.ts'
import { HttpError } from '../http/http-error.ts'

/** Few scrapes run at once: each keeps a copy of all committed offsets until it is sent. */
const MAX_SCRAPES = 4
/** A single client cannot lock out all others. */
const MAX_SCRAPES_PER_ADDRESS = 2
const MAX_WAITING_PER_ADDRESS = 64

type Client = Pick<HttpRequest, 'remoteAddress' | 'onClose'>

interface Scrape {
  readonly address: string
  readonly start: () => void
}

/** Limits the scrapes in progress. Further ones wait, since most take only milliseconds. */
export class ScrapeQueue {
  readonly #running = new Set<Scrape>()
  readonly #waiting = new Set<Scrape>()

  /**
   * Calls `respond` when it is the client's turn, which lasts until its response has ended. Rejects
   * with `HttpError` if too many wait, or if the client leaves before.
   */
  async run<Response>(client: Client, respond: () => Promise<Response>): Promise<Response> {
    const scrape = await this.#turnOf(client)
    try {
      return await respond()
    } finally {
      // The turn is not freed before `respond` settles, since its work goes on if the client
      // leaves.
      client.onClose(() => {
        this.#running.delete(scrape)
        this.#startWaiting()
      })
    }
  }

  #turnOf(client: Client): Promise<Scrape> {
    const address = client.remoteAddress
    return new Promise((resolve, reject) => {
      if (countOf(this.#waiting, address) >= MAX_WAITING_PER_ADDRESS) throw tooMany()
      const scrape: Scrape = { address, start: () => resolve(scrape) }
      this.#waiting.add(scrape)
      client.onClose(() => {
        if (this.#waiting.delete(scrape)) reject(tooMany())
      })
      this.#startWaiting()
    })
  }

  #startWaiting(): void {
    for (const scrape of this.#waiting) {
      if (this.#running.size >= MAX_SCRAPES) return
      if (countOf(this.#running, scrape.address) >= MAX_SCRAPES_PER_ADDRESS) continue
      this.#waiting.delete(scrape)
      this.#running.add(scrape)
      scrape.start()
    }
  }
}

function countOf(scrapes: ReadonlySet<Scrape>, address: string): number {
  let count = 0
  for (const scrape of scrapes) if (scrape.address === address) count++
  return count
}

function tooMany(): HttpError {
  return new HttpError(503, 'too many scrapes are in progress', { 'retry-after': '5' })
}
