// The workers of a test runner that share one broker, and must not remove each other's records.
import { keepNewest } from '../../base/keep-newest.ts'
import type { Identity } from '../../env/node/disk/directory-lock.ts'

/** The most connections, and the most topics of each, that are known. The oldest make room. */
const MAX_KNOWN = 1_000

export interface TestWorker {
  /** Such as `VITEST_POOL_ID=1 in process 70`. */
  readonly name: string
  readonly identity: Identity
  /** The id of its parent process, which Windows tells no other process. */
  readonly parent?: number
}

/** Another worker whose records may be in a topic. */
export interface Rival extends TestWorker {
  readonly topic: string
  /** False if a client has written them, whose worker the broker cannot know. */
  readonly isSure: boolean
  /** All its topics that have records. */
  readonly used: readonly string[]
}

/** The connections of `connectBroker` that come from workers, and the topics of each. */
export class TestWorkers {
  readonly #connections = new Map<number, TestWorker & { readonly topics: Set<string> }>()
  #lastId = 0

  /** Returns the id of the connection. */
  join({ name, identity }: TestWorker): number {
    const connection = { name, identity, topics: new Set<string>() }
    keepNewest(this.#connections.set(++this.#lastId, connection), MAX_KNOWN)
    return this.#lastId
  }

  leave(id: number): void {
    this.#connections.delete(id)
  }

  /** Notes topics that a connection writes to or clears by name. */
  use(id: number, topics: readonly string[]): void {
    const own = this.#connections.get(id)?.topics
    for (const topic of topics) if (own) keepNewest(own.add(topic), MAX_KNOWN)
  }

  /** Returns the other workers that could lose records if these topics were emptied. */
  rivals(name: string, filled: readonly string[]): Rival[] {
    const all = [...this.#connections.values()]
    const own = all.filter((it) => it.name === name)
    const foreign = filled.find((topic) => !own.some(({ topics }) => topics.has(topic)))
    return all.flatMap(({ topics, ...other }) => {
      const used = filled.filter((topic) => topics.has(topic))
      const topic = used[0] ?? foreign
      if (other.name === name || topic === undefined) return []
      return { topic, used, isSure: used.length > 0, ...other }
    })
  }
}
