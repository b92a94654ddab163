import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ApiKey } from '#protocol'
import type { Exchange } from './capture-proxy.ts'

const folder = fileURLToPath(new URL('../../test/golden/wire', import.meta.url))

/** Larger samples only add to the size of the repository. */
const MAX_SAMPLE_BYTES = 2048

/** The client and the broker of a sample. */
export interface Origin {
  readonly client: string
  readonly broker: string
  /** True for a stock client, false for the program that sends every version. */
  readonly stock: boolean
}

export interface Sample {
  readonly version: number
  readonly client: string
  readonly broker: string
  readonly request: string
  readonly response: string
}

interface Candidate {
  readonly origin: Origin
  readonly exchange: Exchange
}

const apiNames = new Map<number, string>(Object.entries(ApiKey).map(([name, key]) => [key, name]))

/**
 * Keeps the largest exchange for each version of each known API: one from a stock client, and one
 * from the program that sends every version.
 */
export class GoldenSamples {
  readonly #best = new Map<string, Candidate>()

  offer(exchange: Exchange, origin: Origin): void {
    const { apiKey, apiVersion } = exchange
    if (!apiNames.has(apiKey)) return
    const key = `${apiKey}/${apiVersion}/${origin.stock}`
    const best = this.#best.get(key)
    // Brokers are captured from old to new; the samples of a newer one replace those of an older
    // one.
    const isNewer = best !== undefined && best.origin.broker !== origin.broker
    if (best === undefined || isNewer || isBetter(exchange, best.exchange)) {
      this.#best.set(key, { origin, exchange })
    }
  }

  /**
   * Replaces the sample files of the APIs in `only`, or of all captured ones if it is empty.
   * Returns the number of samples of each.
   */
  write(only: readonly string[]): Map<string, number> {
    const files = new Map<string, Sample[]>()
    const candidates = [...this.#best.values()].sort(
      (left, right) =>
        left.exchange.apiVersion - right.exchange.apiVersion ||
        Number(left.origin.stock) - Number(right.origin.stock),
    )
    for (const { origin, exchange } of candidates) {
      const name = apiNames.get(exchange.apiKey) ?? String(exchange.apiKey)
      if (only.length > 0 && !only.includes(name)) continue
      const samples = files.get(name) ?? []
      files.set(name, samples)
      samples.push({
        version: exchange.apiVersion,
        client: origin.client,
        broker: origin.broker,
        request: exchange.request.toString('hex'),
        response: exchange.response.toString('hex'),
      })
    }
    mkdirSync(folder, { recursive: true })
    for (const [name, samples] of files) {
      writeFileSync(join(folder, `${name}.json`), `${JSON.stringify(samples, null, 2)}\n`)
    }
    return new Map([...files].map(([name, samples]) => [name, samples.length]))
  }
}

/**
 * Of two equally large exchanges, the later one is better: the first may have failed while the
 * broker was starting.
 */
function isBetter(candidate: Exchange, best: Exchange): boolean {
  if (fits(candidate) !== fits(best)) return fits(candidate)
  return fits(candidate) ? sizeOf(candidate) >= sizeOf(best) : sizeOf(candidate) < sizeOf(best)
}

function fits({ request, response }: Exchange): boolean {
  return request.length <= MAX_SAMPLE_BYTES && response.length <= MAX_SAMPLE_BYTES
}

function sizeOf({ request, response }: Exchange): number {
  return request.length + response.length
}
