import { ErrorCode } from '#protocol'
import type { LinearPattern } from '../../../../base/linear-pattern.ts'
import { errorIn } from '../../../../client/broker-error.ts'
import type { TopicPartition } from '../../../../client/topic-partition.ts'
import { deny } from '../../../jobs/rights.ts'
import { ConnectError } from '../../errors.ts'
import { topicPattern } from '../../validation/topic-pattern.ts'
import type { RunContext } from './run.ts'

export interface InputPartition extends TopicPartition {
  readonly topicId: string
}

/** Partitions are limited because every fetch names all of them. */
const MAX_PARTITIONS = 10_000

/** Finds the partitions of `topics`, or of `topics.regex`. */
export class Subscription {
  readonly #run: RunContext
  readonly #pattern: LinearPattern | undefined
  /** Caches allowed topics. That is safe, as the node ends the process if a right is revoked. */
  readonly #readable = new Set<string>()

  constructor(run: RunContext) {
    const { topicsRegex } = run.task.plan
    this.#run = run
    this.#pattern = topicsRegex === undefined ? undefined : topicPattern(topicsRegex)
  }

  /** Returns the partitions to read, and names a missing topic in the connector's status. */
  async partitions(): Promise<InputPartition[]> {
    const { client, task, reporter } = this.#run
    const named = this.#pattern === undefined ? task.plan.topics : undefined
    const { topics } = await client.withRetries(() => client.metadata(named))
    const found: InputPartition[] = []
    const missing = new Set(named)
    for (const topic of topics) {
      const { name, topicId, isInternal, errorCode, partitions } = topic
      if (name === null || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue
      if (named === undefined && (isInternal || !(await this.#matches(name)))) continue
      // Rights are checked again, as `${env:…}` in `topics` may resolve differently here.
      deny(await this.#refusal(name))
      const error = errorIn(topic)
      if (error?.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
        throw new ConnectError(`The login of the worker may not read the topic ${name}`)
      }
      if (error !== undefined && !error.isRetriable) throw error
      missing.delete(name)
      for (const each of partitions)
        found.push({ topic: name, partition: each.partitionIndex, topicId })
    }
    if (found.length > MAX_PARTITIONS) {
      throw new ConnectError(
        `A sink reads at most ${MAX_PARTITIONS} partitions, not ${found.length}`,
      )
    }
    const [first] = missing
    const ofPattern = found.length > 0 ? null : 'topics.regex matches no topic that it may read'
    reporter.waiting = first === undefined ? ofPattern : `there is no topic ${first} yet`
    return found
  }

  async #matches(topic: string): Promise<boolean> {
    const isDeadLetters = topic === this.#run.task.plan.errors.deadLetters?.topic
    if (isDeadLetters || !this.#pattern?.matches(topic)) return false
    return (await this.#refusal(topic)) === undefined
  }

  async #refusal(topic: string): Promise<string | undefined> {
    const refusal = this.#readable.has(topic) ? undefined : await this.#run.refusal('read', topic)
    if (refusal === undefined) this.#readable.add(topic)
    return refusal
  }
}
