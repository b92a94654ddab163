import type { BrokerContext } from '../../broker/api/request-context.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import { isNearMiss, wordsOf } from './names.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  recordsIn,
  topicOf,
  type Watches,
} from './rule.ts'

/** The most topics of one sort with whose names that of a topic is compared. */
const MAX_COMPARED = 1_000

interface Use {
  /** The client whose Metadata request made the topic. Undefined if it was declared. */
  maker?: { readonly clientId: string | null; readonly atMs: number } | undefined
  wrote?: boolean
  read?: boolean
}

/**
 * Finds topics that were made on demand, and then only written or only read. It goes by name, and
 * over the whole run, so one test may write what another reads. The other side is usually in
 * another service, so this is a fault only if two such topics have nearly the same name.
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
        if (use !== undefined) use.maker ??= { clientId, atMs: this.#host.clock.now() }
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
    const [written, read] = [new Set<string>(), new Set<string>()]
    for (const [topic, use] of this.#uses) {
      if (use.wrote && !use.read) written.add(topic)
      else if (use.read && !use.wrote && !this.#hasRecords(topic)) read.add(topic)
    }
    const existing = [...(this.#broker?.metadata.current.topicsByName.keys() ?? [])]
    const unused = this.#nearMissIn(existing.filter((name) => !this.#uses.has(name)))
    const [onlyWritten, onlyRead] = [this.#nearMissIn([...written]), this.#nearMissIn([...read])]
    for (const [topic, { maker }] of this.#uses) {
      const wrote = written.has(topic)
      if (maker === undefined || !(wrote || read.has(topic))) continue
      const twin = (wrote ? onlyRead : onlyWritten)(topic)
      const meant = twin ?? unused(topic)
      const fate = wrote
        ? 'Nobody read what was written to it'
        : 'It was read, but nobody wrote to it'
      const what = `The topic was created on demand for this client. ${fate}${meant ? `; did you mean ${meant}?` : '.'}`
      const kind = wrote ? 'unread-topic' : 'unwritten-topic'
      yield { kind, topic, what, isAdvice: twin === undefined, ...maker }
    }
  }

  /** Returns a function that finds among the names one that is nearly that of a topic. */
  #nearMissIn(names: readonly string[]): (topic: string) => string | undefined {
    const known = names.slice(0, MAX_COMPARED).map(wordsOf)
    return (topic) => {
      if (names.length > MAX_COMPARED) this.#host.reachedLimit('compared topics', MAX_COMPARED)
      const words = wordsOf(topic)
      return names[known.findIndex((each) => isNearMiss(words, each))]
    }
  }

  /** Reports whether a topic has records, which the broker itself may write, as dead letters. */
  #hasRecords(name: string): boolean {
    return recordsIn(this.#host, this.#broker && topicOf(this.#broker, name)) > 0
  }
}
