import { didYouMean } from '../../../base/nearest.ts'
import { once } from '../../../base/once.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listTopics } from '../../../client/topics.ts'
import { foldName } from '../engine/quoting.ts'

export type MayRead = (topic: string) => boolean | Promise<boolean>

/** The topics of a cluster at one time. Those that the user may not read do not exist. */
export class TopicNames {
  readonly #mayRead: MayRead
  readonly #all: () => Promise<
    ReadonlyMap<string, readonly { name: string; isInternal: boolean }[]>
  >

  /** The cluster is asked for its topics only when they are first needed. */
  constructor(client: KafkaClient, mayRead: MayRead = () => true) {
    this.#mayRead = mayRead
    this.#all = once(async () =>
      Map.groupBy(await listTopics(client), ({ name }) => foldName(name)),
    )
  }

  /** Resolves to the topics whose names equal this one except for case, which DuckDB ignores. */
  async like(written: string): Promise<string[]> {
    return this.#readable((await this.#all()).get(foldName(written)) ?? [])
  }

  /** Resolves to the readable topics, without Kafka's internal ones. */
  async listed(): Promise<string[]> {
    const all = [...(await this.#all()).values()].flat()
    return this.#readable(all.filter(({ isInternal }) => !isInternal))
  }

  async whyMissing(written: string): Promise<string> {
    const hint = didYouMean(written, await this.listed(), '; SHOW TABLES lists them')
    return `there is no topic or table ${written}${hint}`
  }

  async #readable(topics: readonly { name: string }[]): Promise<string[]> {
    const allowed = await Promise.all(topics.map(({ name }) => this.#mayRead(name)))
    return topics.filter((_, index) => allowed[index]).map(({ name }) => name)
  }
}
