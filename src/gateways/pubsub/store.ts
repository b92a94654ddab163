import { loggable } from '../../base/loggable.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { OWN_TOPICS } from '../../config/own-topics.ts'
import type { Logger } from '../../env/env.ts'
import { type Decision, type KeyAndValue, StateTopic } from '../../services/state/state-topic.ts'
import type {
  DeletedTopic,
  StoredRevision,
  StoredSchema,
  StoredSnapshot,
  StoredSubscription,
  StoredTopic,
} from './stored.ts'

const STATE_TOPIC = OWN_TOPICS.pubsub.name
/** How long publishing and delivery may miss a change that another node has made. */
export const MAX_AGE_MS = 500

const VERSION = 1

export type Watcher<Value> = (
  name: string,
  now: Value | undefined,
  before: Value | undefined,
) => void

/** The stored resources of one kind, by name. It changes only when a stored record is read. */
export class Table<Value extends { readonly name: string }> {
  readonly #kind: string
  readonly #values = new Map<string, Value>()
  readonly #unreadable = new Set<string>()
  readonly #watchers: Watcher<Value>[] = []

  constructor(kind: string) {
    this.#kind = kind
  }

  get size(): number {
    return this.#values.size
  }

  /** Whether a value counts as deleted only because it cannot be read. */
  get hasUnreadable(): boolean {
    return this.#unreadable.size > 0
  }

  /** Returns a value, which stays the same object until it changes. */
  get(name: string): Value | undefined {
    return this.#values.get(name)
  }

  all(): Value[] {
    return [...this.#values.values()]
  }

  /** Returns the record that stores the value, for `Store.change`. */
  put(value: Value): KeyAndValue {
    const text = JSON.stringify({ version: VERSION, ...value })
    return { key: `${this.#kind}/${value.name}`, value: text }
  }

  remove(name: string): KeyAndValue {
    return { key: `${this.#kind}/${name}`, value: null }
  }

  /** Calls `watcher` for each change that this node reads, also old ones. It must not throw. */
  watch(watcher: Watcher<Value>): void {
    this.#watchers.push(watcher)
  }

  /** Applies a stored record. Returns false if it cannot be read, and so counts as deleted. */
  apply(name: string, text: string | null): boolean {
    const before = this.#values.get(name)
    // The cast is safe, because only nodes write to the topic and the version is checked.
    const now = text === null ? undefined : (parsed(name, text) as Value | undefined)
    if (now === undefined) this.#values.delete(name)
    else this.#values.set(name, now)
    if (now !== before) for (const watcher of this.#watchers) watcher(name, now, before)
    if (text === null || now !== undefined) this.#unreadable.delete(name)
    else this.#unreadable.add(name)
    return !this.#unreadable.has(name)
  }

  /** Whether storing this text would change nothing. */
  has(name: string, text: string | null): boolean {
    const value = this.#values.get(name)
    return text === (value === undefined ? null : this.put(value).value)
  }

  clear(): void {
    for (const name of [...this.#values.keys(), ...this.#unreadable]) this.apply(name, null)
  }
}

function parsed(name: string, text: string): unknown {
  try {
    const { version, ...value } = JSON.parse(text)
    return version === VERSION && value.name === name ? value : undefined
  } catch {
    // The text is not a JSON object.
    return undefined
  }
}

/** The resources of all projects, in a compacted topic that is created with the first change. */
export class Store {
  readonly #tables = new Map<string, Pick<Table<never>, 'apply' | 'has' | 'clear'>>()
  readonly topics = this.table<StoredTopic>('topic')
  readonly deletedTopics = this.table<DeletedTopic>('deleted-topic')
  readonly subscriptions = this.table<StoredSubscription>('subscription')
  readonly snapshots = this.table<StoredSnapshot>('snapshot')
  readonly schemas = this.table<StoredSchema>('schema')
  readonly revisions = this.table<StoredRevision>('revision')
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #log: StateTopic
  /** The start time of the last successful `catchUp`. */
  #readAtMs = Number.NEGATIVE_INFINITY

  constructor(client: KafkaClient, logger: Logger) {
    this.#client = client
    this.#logger = logger
    this.#log = new StateTopic({
      client,
      topic: STATE_TOPIC,
      transactionalId: 'ottla-pubsub',
      state: { apply: (record) => this.#apply(record), clear: () => this.#clear() },
    })
  }

  /** Adds a kind of value. Call it before anything is read. */
  table<Value extends { readonly name: string }>(kind: string): Table<Value> {
    const table = new Table<Value>(kind)
    this.#tables.set(kind, table)
    return table
  }

  /** True if the store has read the topic within the last `MAX_AGE_MS`. */
  get isRecent(): boolean {
    return this.#client.world.clock.monotonicMs() - this.#readAtMs < MAX_AGE_MS
  }

  /** Reads all changes that are stored by now. */
  async catchUp(): Promise<void> {
    const beganMs = this.#client.world.clock.monotonicMs()
    await this.#log.catchUp()
    this.#readAtMs = Math.max(this.#readAtMs, beganMs)
  }

  /**
   * Stores the records of `decide`, which may run again. The tables have them when this resolves.
   */
  change<Result>(decide: () => Decision<Result> | Promise<Decision<Result>>): Promise<Result> {
    let last: Decision<Result> | undefined
    return this.#log.change(async () => {
      // The records are stored but the answer was lost. Running `decide` again would fail.
      if (last?.records.length && last.records.every((record) => this.#has(record))) {
        return { records: [], result: last.result }
      }
      last = await decide()
      return last
    })
  }

  /** Like `change`, without a result. */
  write(decide: () => readonly KeyAndValue[]): Promise<void> {
    return this.change(() => ({ records: decide(), result: undefined }))
  }

  forget(): void {
    this.#log.forget()
  }

  #placeOf(key: string) {
    const slash = key.indexOf('/')
    return { table: this.#tables.get(key.slice(0, slash)), name: key.slice(slash + 1) }
  }

  #has({ key, value }: KeyAndValue): boolean {
    const { table, name } = this.#placeOf(key)
    return table?.has(name, value) === true
  }

  #apply({ key, value }: KeyAndValue): void {
    const { table, name } = this.#placeOf(key)
    if (table?.apply(name, value)) return
    this.#logger.warn(
      { key: loggable(key) },
      `a record of ${STATE_TOPIC} is invalid, and is ignored`,
    )
  }

  #clear(): void {
    this.#readAtMs = Number.NEGATIVE_INFINITY
    for (const table of this.#tables.values()) table.clear()
  }
}
