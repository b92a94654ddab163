import { covers, overlap, partsOfFilter } from '../model/filters.ts'
import type { RecordMessage } from './records.ts'

export interface Route {
  readonly filter: string
  readonly kafkaTopic: string
}

/** Decides which Kafka topic stores the messages of an MQTT topic. */
export class Routes {
  readonly kafkaTopics: readonly string[]
  readonly #routes: readonly { readonly levels: readonly string[]; readonly kafkaTopic: string }[]
  readonly #fallback: string

  constructor(routes: readonly Route[], fallback: string) {
    this.#routes = routes.map(({ filter, kafkaTopic }) => ({
      levels: filter.split('/'),
      kafkaTopic,
    }))
    this.#fallback = fallback
    this.kafkaTopics = [...new Set([fallback, ...routes.map(({ kafkaTopic }) => kafkaTopic)])]
  }

  kafkaTopicOf(topic: string): string {
    if (this.#routes.length === 0) return this.#fallback
    const given = topic.split('/')
    return this.#routes.find(({ levels }) => covers(levels, given))?.kafkaTopic ?? this.#fallback
  }

  /**
   * True if a record sets a retained message. It must be in the Kafka topic of its route, or a user
   * who may write only to another topic could replace the message.
   */
  retains({ retain, topic, record }: RecordMessage): boolean {
    return retain && this.kafkaTopicOf(topic) === record.kafkaTopic
  }

  kafkaTopicsOf(filter: string): readonly string[] {
    if (this.#routes.length === 0) return this.kafkaTopics
    const given = partsOfFilter(filter).filter.split('/')
    const found = new Set<string>()
    for (const { levels, kafkaTopic } of this.#routes) {
      if (overlap(levels, given)) found.add(kafkaTopic)
      if (covers(levels, given)) return [...found]
    }
    return [...found.add(this.#fallback)]
  }
}
