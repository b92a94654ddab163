import { didYouMean } from '../../base/nearest.ts'
import type { BrokerContext } from '../../broker/api/request-context.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  topicOf,
  type Watches,
} from './rule.ts'

interface Use {
  /** The client whose Metadata request made the topic. Undefined if it was declared. */
  maker?: { readonly clientId: string | null } | undefined
  wrote?: boolean
  read?: boolean
}

/**
 * Finds topics that were made on demand, and then only written or only read. It goes by name, and
 * over the whole run, so one test may write what another reads.
 */
export class TopicRule implements Rule {
  readonly #host: RuleHost
  readonly #uses: LimitedMap<Use>
  #broker: BrokerContext | undefined

  constructor(host: RuleHost) {
    this.#host = host
    this.#uses = new LimitedMap(host, 'topics')
  }

  readonly inside: Watches = {
    Metadata: ({ broker, clientId }, { topics, allowAutoTopicCreation }) => {
      this.#broker = broker
      if (!allowAutoTopicCreation || !broker.config.get('auto.create.topics.enable')) return
      for (const { name } of topics ?? []) {
        if (!name || topicOf(broker, name) !== undefined || isListedAsInternal(name)) continue
        const use = this.#uses.obtain(name, () => ({}))
        if (use !== undefined) use.maker ??= { clientId }
      }
    },
  }

  readonly outside: Watches = {
    // A program that asks for the topic means it, even if one of its clients was quicker.
    CreateTopics: (_, { topics }) => {
      for (const { name } of topics) {
        const use = this.#uses.get(name)
        if (use !== undefined) use.maker = undefined
      }
    },
  }

  /** Also sees the requests of services and of the library. */
  readonly ofEverybody: Watches = {
    Produce: ({ broker }, { topicData }) => {
      for (const { name, topicId } of topicData)
        this.note(topicOf(broker, name, topicId)?.name, 'wrote')
    },
    Fetch: ({ broker }, { topics }) => {
      for (const { topic, topicId } of topics)
        this.note(topicOf(broker, topic, topicId)?.name, 'read')
    },
    ShareFetch: ({ broker }, { topics }) => {
      for (const { topicId } of topics) this.note(topicOf(broker, '', topicId)?.name, 'read')
    },
    OttlaReadKey: ({ broker }, { topic }) => this.note(topicOf(broker, topic)?.name, 'read'),
  }

  note(topic: string | undefined, did: 'wrote' | 'read'): void {
    const use = topic === undefined ? undefined : this.#uses.obtain(topic, () => ({}))
    if (use !== undefined) use[did] = true
  }

  *judge(): Iterable<Observation> {
    if (!this.#host.seesAll()) return
    for (const [topic, { maker, wrote = false, read = false }] of this.#uses) {
      if (maker === undefined || wrote === read || (read && this.#hasRecords(topic))) continue
      const others = [...this.#uses].filter(([, use]) => (wrote ? use.read : use.wrote))
      const existing = [...(this.#broker?.metadata.current.topicsByName.keys() ?? [])]
      const unused = existing.filter((name) => !this.#uses.has(name))
      const hint = didYouMean(topic, [...others.map(([name]) => name), ...unused], '.')
      const fate = wrote
        ? 'Nobody read what was written to it'
        : 'It was read, but nobody wrote to it'
      const what = `The topic was created on demand for this client. ${fate}${hint}`
      yield { kind: wrote ? 'unread-topic' : 'unwritten-topic', topic, what, ...maker }
    }
  }

  /** Reports whether a topic has records, which the broker itself may write, as dead letters. */
  #hasRecords(name: string): boolean {
    const { topicId = '', partitions = [] } = (this.#broker && topicOf(this.#broker, name)) ?? {}
    return partitions.some((_, index) => this.#host.replicaOf(topicId, index)?.log.logEndOffset)
  }
}
