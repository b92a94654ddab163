/// <reference types="node" preserve="true" />

/**
 * The exported types of the package. This file imports only files of published types, so that no
 * internal type is published.
 */
import type { ChaosReport } from './chaos-report.ts'
import type { Finding, NeededAcl } from './findings.ts'
import type { ApiName, ErrorName } from './protocol-names.ts'
import type {
  NewSubscription,
  Subscription,
  SubscriptionSettings,
  Subscriptions,
} from './subscriptions.ts'

export type {
  ApiName,
  ChaosReport,
  ErrorName,
  Finding,
  NeededAcl,
  NewSubscription,
  Subscription,
  SubscriptionSettings,
  Subscriptions,
}

/** Services to start with a broker, or with each node of a cluster, on free ports. */
export interface ServiceOptions {
  /** A Schema Registry with the HTTP API of Confluent, for Avro, JSON Schema and Protobuf. */
  readonly schemaRegistry?: boolean
  /** The web console. It has the TLS and the users of the broker. */
  readonly console?: boolean
  /** The HTTP gateway: REST Proxy, event streams, WebSocket and webhooks. */
  readonly http?: boolean
  /** The SQL service: continuous queries, and SQL over HTTP. It needs `@duckdb/node-api`. */
  readonly sql?: boolean
  /** Connectors for Postgres and for files, with the REST API of Kafka Connect. */
  readonly connect?: boolean
  /** The API of Kinesis Data Streams. */
  readonly kinesis?: boolean | KinesisOptions
  /** The API of Google Pub/Sub, by gRPC and REST. */
  readonly pubsub?: boolean | PubSubOptions
  /** MQTT 3.1.1 and 5, with the conventions of IoT Hub. */
  readonly mqtt?: boolean
  /** Azure Event Hubs, for its SDKs over AMQP and for Kafka clients. */
  readonly eventHubs?: boolean
}

export interface KinesisOptions {
  /** Streams that exist from the start, and again after `reset`. Default: 1 shard each. */
  readonly streams?: readonly (string | { readonly name: string; readonly shards?: number })[]
}

/** Topics and subscriptions exist from the start, and again after `reset`. */
export interface PubSubOptions {
  /** The project whose topics have their bare names in Kafka. Default: 'default'. */
  readonly project?: string
  /** Topic names in `project`, or of the form `projects/PROJECT/topics/TOPIC`. */
  readonly topics?: readonly string[]
  /**
   * Subscriptions may have other fields of the REST resource, such as `ackDeadlineSeconds` or
   * `filter`.
   */
  readonly subscriptions?: readonly {
    readonly name: string
    readonly topic: string
    readonly [field: string]: unknown
  }[]
}

/**
 * The URLs of the services that run. A cluster's registry belongs to no node, and outlives each of
 * them. Its other URLs lead to the first node.
 */
export interface ServiceAddresses {
  /** With `users` or ACLs, it has `USER:PASSWORD@` of a login that may do everything there. */
  readonly schemaRegistryUrl?: string
  readonly consoleUrl?: string
  readonly httpUrl?: string
  readonly sqlUrl?: string
  readonly connectUrl?: string
  readonly kinesisUrl?: string
  readonly pubsubUrl?: string
  /** The `host:port` of the Pub/Sub gateway, for PUBSUB_EMULATOR_HOST. */
  readonly pubsubEmulatorHost?: string
  readonly mqttUrl?: string
  /** The `Endpoint` in the connection string. */
  readonly eventHubsUrl?: string
  readonly eventHubsBootstrapServers?: string
  /** The password of the user `$ConnectionString`, for SASL PLAIN. */
  readonly eventHubsConnectionString?: string
}

/** What a broker and a cluster in this process both offer. Any Kafka client can connect. */
export interface EmbeddedKafka extends ServiceAddresses, AsyncDisposable {
  /** Comma-separated `host:port`, for clients that take a string. */
  readonly bootstrapServers: string
  /** The same addresses as a list, for clients such as kafkajs. */
  readonly brokers: string[]
  readonly clusterId: string
  /**
   * The variables that `ottla run` would set, such as KAFKA_BROKERS, AWS_ENDPOINT_URL_KINESIS and
   * PUBSUB_EMULATOR_HOST. Assign them to `process.env`, or pass them to a child process.
   */
  readonly env: Readonly<Record<string, string>>
  /** With `tls`, the PEM certificate that clients must trust. In kafkajs: `ssl: { ca }`. */
  readonly ca?: string
  /**
   * The broker's clock. Retention, compaction, session and transaction timeouts and record
   * timestamps follow it. Connections do not: long polls end by the machine's clock, and clients
   * have clocks of their own. The nodes of a cluster share it, but watch each other by the
   * machine's.
   */
  readonly clock: ResettableClock
  /** Makes requests of clients fail on purpose. */
  readonly faults: Faults
  /** Records the latest requests and their answers. */
  readonly recorder: FlightRecorder
  /** Manages webhooks, as the first of `users` if there are any. Requires `http: true`. */
  readonly subscriptions: Subscriptions
  /** Creates the topics that do not exist yet. Resolves when clients can use all of them. */
  createTopics(topics: readonly NewTopic[]): Promise<void>
  /**
   * Deletes all topics, records, groups, committed offsets and altered configs. Connections stay
   * open, and running consumers join again with their next heartbeat. It resolves when what
   * `kinesis` and `pubsub` declare exists again. While an application runs, use `clearRecords`.
   */
  reset(): Promise<void>
  /** Like `reset()`, and also resets what the options name. */
  reset(options?: ResetOptions): Promise<void>
  /**
   * Stores records without a client, and resolves to their positions when consumers can read them.
   * Faults, logins and a stopped clock do not affect it. A text or bytes stand for `{ value }`.
   * It first waits for consumers of the topic that are joining their group, for at most 10 s, so
   * that they do not start behind the records.
   *
   * ```js
   * await broker.produce('orders', ['tea', { key: 'ann', value: { id: 1 } }])
   * ```
   */
  produce(
    topic: string,
    records: readonly (NewRecord | string | Uint8Array)[],
    options?: ProduceOptions,
  ): Promise<RecordPosition[]>
  /** Returns all that a topic stores, partition by partition, in offset order. */
  records(topic: string, options?: ReadOptions): Promise<StoredRecord[]>
  /**
   * Returns the latest committed record of a key, or undefined if it has none or is deleted. The
   * topic needs `ottla.key.index`. The key is given as to `produce`.
   *
   * ```js
   * await broker.createTopics([{ name: 'carts', configs: { 'ottla.key.index': true } }])
   * await broker.produce('carts', [{ key: 'ann', value: 'tea' }, { key: 'ann', value: 'cake' }])
   * assert.equal((await broker.get('carts', 'ann')).text(), 'cake')
   * ```
   */
  get(topic: string, key: unknown, options?: GetOptions): Promise<StoredRecord | undefined>
  /** Like `get`, for all records of the key with its tombstones, oldest first. */
  history(topic: string, key: unknown, options?: HistoryOptions): Promise<StoredRecord[]>
  /**
   * Resolves with all matching committed records as soon as there are at least `count`. The error
   * after a timeout shows what the topic contains instead.
   *
   * ```js
   * await broker.produce('orders', [{ value: { id: 1 } }, { value: { id: 2 } }])
   * const [order] = await broker.waitForRecords('orders', { where: (r) => r.json().id === 2 })
   * assert.equal(order.offset, 1)
   * ```
   */
  waitForRecords(topic: string, options?: WaitForRecordsOptions): Promise<StoredRecord[]>
  /**
   * Runs DuckDB's SQL on the committed records of topics, and resolves to the rows of the last
   * statement. Needs the package `@duckdb/node-api`. Times are ISO 8601 texts, and so that no digit
   * is lost, a number that JavaScript would round is a text too.
   */
  sql<Row = Record<string, unknown>>(query: string): Promise<Row[]>
  /**
   * Resolves when the group is in this state; a group that does not exist is 'Dead'. With
   * 'Stable', it also waits until the members know where they start, so that they get all later
   * records. The error after a timeout names the actual state.
   */
  waitForGroup(groupId: string, state: GroupState, options?: WaitOptions): Promise<GroupSnapshot>
  /**
   * Resolves when the group has committed the end offsets of all its topics, or of `topic` alone.
   * Its topics are those that it has offsets for, and those that its members subscribe to. With
   * the chaos of `redelivery`, it also waits until the records have come again. It warns if the
   * group has skipped what was written before it started.
   */
  caughtUp(groupId: string, options?: WaitOptions & { readonly topic?: string }): Promise<void>
  /**
   * Calls the listener for each event. Returns a function that removes the listener.
   *
   * ```js
   * const created = []
   * broker.on('topicCreated', ({ topic }) => created.push(topic))
   * await broker.createTopics(['orders'])
   * assert.deepEqual(created, ['orders'])
   * ```
   */
  on<Name extends keyof BrokerEvents>(
    name: Name,
    listener: (event: BrokerEvents[Name]) => void,
  ): () => void
  /**
   * Stops all nodes and closes their sockets and files. Until then they keep the process alive.
   * Idempotent. With `check`, the first call then rejects if a client has a fault that is not
   * allowed.
   */
  close(): Promise<void>
}

/** What every broker and cluster offers for tests of an application that keeps running. */
export interface TestIsolation {
  /**
   * Isolates tests while the application runs. It waits until consumers have finished their records
   * and no transaction is open, and then removes the records of all topics. Topics, groups,
   * producers and schemas stay, offsets go on, and those of groups move up to the new start. The
   * error after a timeout names who is not done. It warns if a consumer has gone without finishing
   * one of the records. To expect no record, use `waitForIdle`.
   *
   * ```js
   * await broker.produce('orders', ['tea'])
   * await broker.clearRecords()
   * assert.deepEqual(await broker.records('orders'), [])
   * ```
   */
  clearRecords(options?: ClearRecordsOptions): Promise<void>
  /**
   * Resolves when a new record in the topic would be read: a consumer, with or without a group,
   * fetches each partition, and all groups that subscribe to the topic know where they start.
   */
  waitForConsumer(topic: string, options?: WaitForConsumerOptions): Promise<void>
}

/** What every broker and cluster offers for tests that expect no record. */
export interface IdleWait {
  /**
   * Resolves when the application has finished, so that a test can expect no record. No record or
   * transaction is then unfinished, and the clients have been quiet for `quietMs` since the call. A
   * record is unfinished until its consumers have committed it, or if nobody has got it from the
   * test. The error names the consumer or the topic.
   *
   * ```js
   * await broker.createTopics(['orders'])
   * await broker.waitForIdle({ quietMs: 500 })
   * assert.deepEqual(await broker.records('orders'), [])
   * ```
   */
  waitForIdle(options?: WaitForIdleOptions): Promise<void>
}

/** What every broker and cluster offers for the offsets of groups. */
export interface GroupOffsets {
  /**
   * Resolves to the offsets that a group has committed, sorted by topic and partition. Those of a
   * share group are its start offsets.
   */
  groupOffsets(groupId: string): Promise<GroupOffset[]>
  /**
   * Commits offsets for a group, which reads from there at its next start. Like Kafka, it refuses a
   * group that has members.
   *
   * ```js
   * await broker.produce('orders', ['tea', 'cake'])
   * await broker.setGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }])
   * assert.equal((await broker.groupOffsets('billing'))[0].offset, 1)
   * ```
   */
  setGroupOffsets(groupId: string, offsets: readonly GroupOffset[]): Promise<void>
}

/** What every broker and cluster offers for tests with fault rules. */
export interface FaultWait {
  /**
   * Resolves when a rule that `faults.add` has returned has fired `count` times in all. The client
   * may not have its response yet.
   */
  waitForFault(fault: ActiveFault, options?: WaitForFaultOptions): Promise<void>
}

export interface WaitForFaultOptions extends WaitOptions {
  /** Default: 1. */
  readonly count?: number
}

/** What a broker and a cluster report with the options `check` and `chaos`. */
export interface Reports {
  /**
   * Resolves to what the clients have done so far that may hurt in production. Needs `check`. The
   * findings that it returns are left to the test, and no longer make `close` reject.
   */
  findings(): Promise<Finding[]>
  /** Returns the least ACLs that the clients have needed so far. Needs `check`. */
  neededAcls(): NeededAcl[]
  /**
   * Returns the seed of `chaos` and what it has done, or undefined without it. `text` has that for
   * people, and `summary` has what matters after a test that has passed.
   */
  chaos(): (ChaosReport & { readonly text: string; readonly summary: string }) | undefined
  /**
   * Returns the text to show after a failed test: the waits that have not ended, what `like` has
   * refused, and what `chaos` has done. It writes all events of chaos to a temporary file, which
   * the text names.
   */
  explain(): string
}

/** A broker in this process. */
export interface EmbeddedBroker
  extends EmbeddedKafka,
    Reports,
    TestIsolation,
    IdleWait,
    FaultWait,
    GroupOffsets {
  readonly host: string
  readonly port: number
  /**
   * Returns everything that the broker stores: records, offsets, groups, open transactions,
   * configs. Pass it to `restore`, to another broker (`startBroker({ snapshot })`), or save it to a
   * file. Only for brokers in memory.
   */
  snapshot(): Buffer
  /**
   * Replaces everything that the broker stores with a snapshot of this or another broker. The
   * address stays the same; connections close, and clients reconnect by themselves. It resolves when
   * running consumers have joined again, at the restored offsets. Does not affect the clock, the
   * fault rules or the recorder.
   *
   * ```js
   * await broker.produce('orders', ['tea'])
   * const snapshot = broker.snapshot()
   * await broker.produce('orders', ['cake'])
   * await broker.restore(snapshot)
   * assert.equal((await broker.records('orders')).length, 1)
   * ```
   */
  restore(snapshot: Buffer): Promise<void>
}

export interface StartBrokerOptions extends StartOptions {
  /** Initial content: a snapshot of another broker. Requires memory storage. */
  readonly snapshot?: Buffer
}

/** The options of both a broker and a cluster. */
export interface StartOptions extends ServiceOptions {
  /** Address to listen on. Default: 127.0.0.1. */
  readonly host?: string
  /** Port to listen on. Further nodes take the next ones, if free. Default: 0, any free port. */
  readonly port?: number
  /**
   * Encrypts connections, with a certificate created at the start for `host` and localhost. Clients
   * find it in `ca`.
   */
  readonly tls?: boolean
  /**
   * If given, clients must authenticate as one of these users, with SASL PLAIN, SCRAM-SHA-256 or
   * SCRAM-SHA-512. Usernames must not contain colons. Neither usernames nor passwords may contain
   * commas, or begin or end with white space.
   */
  readonly users?: readonly { readonly username: string; readonly password: string }[]
  /**
   * Where records are stored. 'memory', the default, leaves nothing behind; a directory is kept,
   * and gets a subdirectory for each node of a cluster.
   */
  readonly storage?: 'memory' | { readonly dir: string }
  /** Topics to create at the start. */
  readonly topics?: readonly (string | TopicSpec)[]
  /**
   * The path of a YAML file with topics, schemas, users, ACLs and records, as for `--init`.
   * The start resolves when all are there. Its users are added to `users`.
   */
  readonly init?: string
  /**
   * Groups with committed offsets, created at the start. Their topics must be among `topics`, or
   * in `init`.
   */
  readonly groups?: readonly GroupSpec[]
  /**
   * Accepts topics that ask for more replicas than there are brokers, such as three of a single
   * broker. They get one on each, which then satisfies their `min.insync.replicas`.
   */
  readonly anyReplicationFactor?: boolean
  /** Like `--dev`: no fetch waits longer than 100 ms, so that any consumer disconnects at once. */
  readonly dev?: boolean
  /** Like `--like`: offers what this release of Kafka offers, and refuses what it refuses. */
  readonly like?: 'kafka-4.4' | 'kafka-4.0' | 'kafka-3.9' | 'kafka-3.6'
  /**
   * Like `--chaos`: clients meet rebalances, lost responses and moving leaders, within Kafka's
   * guarantees. `on` has patterns for the only groups, topics or client ids to disturb. `only`
   * picks kinds of events, such as 'redelivery', and `without` leaves some out.
   */
  readonly chaos?:
    | boolean
    | {
        readonly on?: readonly string[]
        readonly only?: readonly string[]
        readonly without?: readonly string[]
      }
  /**
   * Like `--check`: watches the clients, and makes `close` reject if one does harm in production.
   * `allow` has the faults that fail nothing, and `fail` the advice that fails too, each as 'KIND'
   * or 'KIND:NAME'.
   */
  readonly check?:
    | boolean
    | { readonly allow?: readonly string[]; readonly fail?: readonly string[] }
  /**
   * Any keys of a Kafka broker's server.properties. Some defaults suit tests: records wait for no
   * fsync (`ottla.flush.policy=os`), and the topics of offsets and transactions have one partition.
   * Without `like`, a group waits neither for further members nor for disconnected ones.
   */
  readonly properties?: Readonly<Record<string, string | number | boolean>>
  /** A log level, or a logger with the methods of pino. Default: 'silent'. */
  readonly logger?: LogLevel | BrokerLogger
  /**
   * Seed of `chaos`, and of faults with a `probability`: the same seed and the same requests yield
   * the same events. Default: a new one at each start for chaos, and 1 for faults.
   */
  readonly seed?: number
  /** Number of requests that the flight recorder keeps. 0 disables it. Default: 1,000. */
  readonly recordedRequests?: number
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent'

/** The methods that the broker calls on a pino logger. */
export interface BrokerLogger {
  readonly level: string
  trace(fields: object, message: string): void
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
  isLevelEnabled(level: string): boolean
  child(fields: Record<string, unknown>): BrokerLogger
}

export interface TopicSpec {
  readonly name: string
  /** Number of partitions. Default: the broker's `num.partitions`, which is 1 unless set. */
  readonly partitions?: number
  readonly configs?: Readonly<Record<string, string | number | boolean>>
  /** kafkajs's name for `partitions`. */
  readonly numPartitions?: number
  /**
   * A factor above the number of brokers is lowered to that number, with a warning. Default: the
   * broker's `default.replication.factor`.
   */
  readonly replicationFactor?: number
  /** kafkajs's form of `configs`. */
  readonly configEntries?: readonly { readonly name: string; readonly value: string }[]
}

/** A name, or a topic with settings. As in kafkajs, its name may be in the field `topic`. */
export type NewTopic = string | TopicSpec | (Omit<TopicSpec, 'name'> & { readonly topic: string })

export interface GroupSpec {
  readonly groupId: string
  readonly offsets: readonly GroupOffset[]
}

/** The offset of the next record that a group reads in a partition. */
export interface GroupOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** What `reset` resets besides the data. */
export interface ResetOptions {
  /** Sets the broker's time back to the machine's, as `clock.reset()` does. */
  readonly clock?: boolean
  /** Removes all fault rules, and restarts the seeded random numbers for `probability`. */
  readonly faults?: boolean
  readonly recorder?: boolean
  /**
   * Creates again what was given at the start: `topics`, `groups`, the topics, schemas and records
   * of `init`, and the webhooks of the key `ottla.webhooks.subscriptions`. The content of a
   * `snapshot` does not come back. The reset then also waits until running consumers have joined
   * again.
   */
  readonly declared?: boolean
}

export interface WaitForIdleOptions {
  /** The only topics whose consumers and writers count. They must exist. Default: all. */
  readonly topics?: readonly string[]
  /**
   * Groups and client ids that may be stuck or gone, transactional ids that may stay open, and topics
   * that nobody has to read. A `*` ends a prefix.
   */
  readonly ignore?: readonly string[]
  /**
   * With false, a group has finished once it has fetched all records, even if its handler hangs or
   * has thrown. By default, that holds only for a group of kafkajs that has never committed.
   */
  readonly waitForCommits?: boolean
  /**
   * How long no record may have been written, fetched or committed. Default: 2,000, and 5,000 for a
   * consumer that has stopped fetching.
   */
  readonly quietMs?: number
  /** When unfinished work fails the wait, never before `quietMs`. Default: 10,000 more than that. */
  readonly timeoutMs?: number
}

export interface ClearRecordsOptions extends WaitOptions {
  /** The only topics that are waited for and cleared. They must exist. Default: all. */
  readonly topics?: readonly string[]
  /** Topics that keep their records. They must exist. */
  readonly keep?: readonly string[]
  /**
   * Groups and client ids that are not waited for and keep their offsets, such as a consumer that is
   * paused. A name that ends with `*` is a prefix.
   */
  readonly ignore?: readonly string[]
  /**
   * With false, a group has finished once it has fetched all records, even if its handler hangs or
   * has thrown. By default, that holds only for a group of kafkajs that has never committed.
   */
  readonly waitForCommits?: boolean
  /**
   * How long no client may have got, written or committed a record. A given time counts from the
   * call at the earliest. Default: 150 if all consumers commit after their handlers, and else 1,200,
   * or 2,200 with kafka-go. A consumer that has stopped fetching gets 5,000.
   */
  readonly quietMs?: number
}

export interface BrokerClock {
  /** Returns the broker's time in milliseconds since 1970. */
  now(): number
  /** Stops the broker's time until `resume`. */
  freeze(): void
  /** Lets the broker's time continue from where it stopped. */
  resume(): void
  /**
   * Moves the broker's time forward, by milliseconds or a text such as '7d', '15m', '30s' or
   * '250ms'. Resolves when all work that became due is done. Time moves in at most 100 steps, and
   * periodic work runs at most once per step.
   *
   * ```js
   * await broker.produce('orders', ['tea'])
   * await broker.clock.advance('8d') // The default retention is 7 days.
   * assert.deepEqual(await broker.records('orders'), [])
   * ```
   */
  advance(duration: number | string): Promise<void>
}

export interface ResettableClock extends BrokerClock {
  /**
   * Sets the broker's time back to the machine's, and lets it run. Clients stamp their records with
   * the machine's time, so to a broker that is far ahead they arrive expired.
   */
  reset(): Promise<void>
}

/**
 * Fault rules. They are checked in the order in which they were added, and the first one that
 * matches a request applies. Omitted fields of a rule match everything.
 *
 * ```js
 * broker.faults.add({ api: 'Produce', times: 2, action: { error: 'NOT_LEADER_OR_FOLLOWER' } })
 * broker.faults.add({ api: 'Fetch', topic: 'orders', probability: 0.1, action: { delayMs: 500 } })
 * ```
 */
export interface Faults {
  /** Adds a rule. A misspelt name is a compile error, or a `RangeError` if its type is `string`. */
  add<Api extends string = string, Listed extends string = string, Failure extends string = string>(
    rule: Omit<FaultRule<never, CheckedName<Failure, ErrorName>>, 'api'> & {
      readonly api?: CheckedName<Api, ApiName> | readonly CheckedName<Listed, ApiName>[]
    },
  ): ActiveFault
  /** Removes all rules and empties the log. Requests held by `hang` continue. */
  clear(): void
  /** Faults that fired, oldest first. Only the last 10,000 are kept. */
  readonly log: readonly FiredFault[]
}

/** Requires a string literal to be one of `Names`. A value of type `string` is accepted. */
export type CheckedName<Given extends string, Names extends string> = Given extends Names
  ? Given
  : Record<never, never> extends Record<Given, true>
    ? Given
    : Names

/**
 * Selects requests and gives them a fault. Editors suggest the names of APIs and errors, and
 * `FaultRule<ApiName, ErrorName>` accepts no others.
 */
export interface FaultRule<Api = ApiName | (string & {}), Failure = ErrorName | (string & {})> {
  /** Names as in Kafka's protocol: 'Produce', 'Fetch', 'OffsetCommit', … */
  readonly api?: Api | readonly Api[]
  readonly apiVersion?: number
  readonly clientId?: string | RegExp
  /** Matches requests that name this topic. */
  readonly topic?: string
  /** Matches requests that name this partition, of `topic` if given. */
  readonly partition?: number
  /** Matches requests that name this group. Fetch names none, so select its sender by `clientId`. */
  readonly group?: string
  /**
   * What the action's `error` fails. With 'partition', only the partitions that match `topic` and
   * `partition` fail, and the others of the request are served. That needs `api`. Default: 'request'.
   */
  readonly scope?: 'request' | 'partition'
  /** Applies only to the nth request that matches all other fields, counted from 1. */
  readonly nth?: number
  /** Maximum number of times that the rule applies. Default: no limit. */
  readonly times?: number
  /** Probability, from 0 to 1, that the rule applies to a matching request. Default: 1. */
  readonly probability?: number
  readonly action: FaultAction<Failure>
}

export type FaultAction<Failure = ErrorName | (string & {})> =
  /**
   * Does not execute the request, and answers it with this error for everything that it names,
   * unless `scope` is 'partition'. The names are Kafka's, such as 'NOT_LEADER_OR_FOLLOWER'.
   */
  | { readonly error: Failure }
  /** Delays the request. */
  | { readonly delayMs: number }
  /**
   * Closes the connection: 'before' the request is executed or 'after' it. The client cannot tell
   * which.
   */
  | { readonly drop: 'before' | 'after' }
  /** Holds the request, without an answer, until `clear` is called; then executes it. */
  | { readonly hang: true }

export interface ActiveFault {
  /** Number of times that the rule has applied. */
  readonly fired: number
  remove(): void
}

export interface FiredFault {
  /** Number of the rule, counted from 0 in the order of `add`. */
  readonly rule: number
  readonly action: FaultAction
  readonly api: string
  readonly apiVersion: number
  readonly clientId: string | null
  /** The partitions that the request names, such as 'orders-0', or those that its `scope` fails. */
  readonly partitions: readonly string[]
}

export interface FlightRecorder {
  /** The recorded requests, oldest first. */
  readonly requests: readonly RecordedRequest[]
  clear(): void
  /**
   * Returns all requests as lines of JSON: an artefact for a failed test, and the input of `ottla
   * replay`, which repeats them against another broker.
   */
  toJsonLines(): string
}

export interface RecordedRequest {
  /** When the broker started to handle the request, in milliseconds since 1970. */
  readonly startMs: number
  /** Undefined while the request is unanswered. */
  readonly durationMs: number | undefined
  readonly connectionId: number
  readonly clientId: string | null
  readonly api: string
  readonly apiVersion: number
  /**
   * The decoded request. Bytes appear as `{ base64 }`; for truncated ones, `bytes` is the original
   * length.
   */
  readonly request: unknown
  /**
   * The decoded response without record batches. Undefined while the request is unanswered; 'none'
   * if it has no response, 'closed' if the connection was closed instead.
   */
  readonly response: unknown
}

/** A key or value is a text, bytes, null, or anything else as JSON, unless it has a schema. */
export interface NewRecord {
  /** Default: null. */
  readonly key?: unknown
  /** Default: null, which is a tombstone. */
  readonly value?: unknown
  /** A list stands for several headers of one name. */
  readonly headers?: Readonly<Record<string, HeaderValue | readonly HeaderValue[]>>
  /** By default the key chooses it, as in Java and kafkajs. Records without a key take turns. */
  readonly partition?: number
  /** Milliseconds since 1970. Default: the broker's time. */
  readonly timestamp?: number
  /**
   * Stores the record only if the last record of its key has this offset, or with -1 if the key has
   * none. Otherwise `produce` rejects with a `ConflictError`, and stores nothing in that partition.
   * The topic needs `ottla.key.index`.
   */
  readonly expectedOffset?: number
}

/** Why a conditional `produce` was refused. */
export interface ConflictError extends Error {
  readonly name: 'ConflictError'
  /** The offset to expect instead, unless an open transaction or the call itself is the cause. */
  readonly currentOffset: number | undefined
}

export interface GetOptions {
  /** Omits records with a later timestamp. In milliseconds since 1970. Default: no limit. */
  readonly asOf?: number
  readonly keySchema?: string | RecordSchema
}

export interface HistoryOptions extends GetOptions {
  /** Omits records before this offset. Default: 0. */
  readonly fromOffset?: number
  /** Maximum number of records. Default: no limit. */
  readonly limit?: number
}

export type HeaderValue = string | Uint8Array | null

export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

/**
 * Schemas encode in Confluent's wire format. A string names a subject, for its latest version.
 *
 * ```js
 * const schema = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] }
 * await broker.produce('orders', [{ value: { id: 1 } }], { valueSchema: { schema } })
 * assert.equal((await broker.records('orders'))[0].json().id, 1)
 * ```
 */
export interface ProduceOptions {
  readonly keySchema?: string | RecordSchema
  readonly valueSchema?: string | RecordSchema
  /** With false, the records are stored at once, even during a rebalance. Default: true. */
  readonly waitForConsumers?: boolean
}

/** A schema to register, or a version of a subject. The registry need not run for either. */
export interface RecordSchema {
  /** The schema's text, or for Avro and JSON Schema also an object. Default: a registered one. */
  readonly schema?: string | object
  /** The format of `schema`. Default: 'AVRO'. */
  readonly type?: 'AVRO' | 'PROTOBUF' | 'JSON'
  /** Registered schemas that `schema` uses. */
  readonly references?: readonly {
    readonly name: string
    readonly subject: string
    readonly version: number
  }[]
  /** Default: the name of the topic with `-key` or `-value`. */
  readonly subject?: string
  /** The version of the subject to use in place of `schema`. Default: the latest. */
  readonly version?: number
  /** Chooses among the messages of a Protobuf file. Default: the first. */
  readonly messageName?: string
}

export interface ReadOptions {
  /** Default: all partitions. */
  readonly partition?: number
  /**
   * By default, all records are read but those of open and aborted transactions. 'read_uncommitted'
   * includes those, and 'read_committed' stops at the first open transaction, as a consumer does.
   */
  readonly isolationLevel?: 'read_uncommitted' | 'read_committed'
  /** Maximum number of records. Default: no limit. */
  readonly limit?: number
}

export interface WaitOptions {
  /** Timeout by the machine's clock, not the broker's. Default: 10,000. */
  readonly timeoutMs?: number
}

export interface WaitForConsumerOptions extends WaitOptions {
  /** Default: all partitions. */
  readonly partition?: number
  /** Groups and client ids that do not count. A name that ends with `*` is a prefix. */
  readonly ignore?: readonly string[]
  /**
   * With false, a client that keeps asking for the end of a partition counts as its consumer, also
   * for `clearRecords`. Spark does that, and fetches only when there are records. Default: true.
   */
  readonly waitForFetch?: boolean
}

export interface WaitForRecordsOptions extends ReadOptions, WaitOptions {
  /** Maximum number of records to examine. Default: no limit. */
  readonly limit?: number
  /** Number of matching records to wait for. Default: 1. */
  readonly count?: number
  /** Selects the records that match, and is asked once for each. Default: all. */
  readonly where?: (record: StoredRecord) => boolean
}

/** A record as stored in the log. */
export interface StoredRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Milliseconds since 1970. */
  readonly timestamp: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
  /** Returns the value as UTF-8 text, or null for a null value. */
  text(): string | null
  /**
   * Returns the value, or the key, parsed as JSON or decoded by its registered schema: Avro,
   * Protobuf or JSON Schema. Throws `SyntaxError` if it is neither.
   */
  json(part?: 'key' | 'value'): unknown
}

export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead'

export interface GroupSnapshot {
  readonly groupId: string
  readonly state: GroupState
  readonly protocolType: string
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly clientId: string
  }[]
}

export interface BrokerEvents {
  readonly topicCreated: { readonly topic: string; readonly partitions: number }
  readonly topicDeleted: { readonly topic: string }
  /** A node cannot continue, because its disk failed or because of a bug. */
  readonly failed: { readonly error: Error }
  readonly closed: Record<string, never>
}

/** A cluster in this process. Each node is both broker and controller. */
export interface EmbeddedCluster
  extends EmbeddedKafka,
    Reports,
    TestIsolation,
    IdleWait,
    FaultWait,
    GroupOffsets {
  /** The nodes, indexed by node id. */
  readonly nodes: readonly EmbeddedNode[]
  /**
   * Resolves to the node that leads a partition, by default partition 0. After a failure, it waits
   * until clients are served by the next one.
   */
  leaderOf(topic: string, partition?: number, options?: WaitOptions): Promise<EmbeddedNode>
  /** Resolves to the node that coordinates a group. After a failure, it waits for the next one. */
  coordinatorOf(groupId: string, options?: WaitOptions): Promise<EmbeddedNode>
  /**
   * Makes a node the leader of a partition, by default any other one, and resolves to it when
   * clients are served there. A node without a replica takes over that of another node.
   */
  moveLeader(
    topic: string,
    partition?: number,
    to?: EmbeddedNode | number,
    options?: WaitOptions,
  ): Promise<EmbeddedNode>
}

export interface EmbeddedNode extends ServiceAddresses {
  readonly id: number
  readonly bootstrapServers: string
  readonly state: 'running' | 'isolated' | 'stopped'
  /** Stops the node cleanly: it hands over its partitions first. */
  stop(): Promise<void>
  /** Stops the node without notice, like a crash, and closes its services. Its data is kept. */
  kill(): Promise<void>
  /** Starts the node again with its stored data. */
  start(): Promise<void>
  /** Disconnects the node from Kafka clients and other nodes. The ports of services stay open. */
  isolate(): void
  heal(): void
}

export interface StartClusterOptions extends StartOptions {
  /** Number of nodes. Default: 3. */
  readonly brokers?: number
  /** Racks, assigned to the nodes in turn. */
  readonly racks?: readonly string[]
  /**
   * The default replication factor of topics. From three on, two replicas must be in sync for
   * `acks=all`. Default: one replica on each node, at most three.
   */
  readonly replicationFactor?: number
}

/** Starts a cluster in this process. Resolves when all nodes are in service. */
export type StartCluster = (options?: StartClusterOptions) => Promise<EmbeddedCluster>

/** Starts a broker in this process. Resolves when clients can produce and consume. */
export type StartBroker = (options?: StartBrokerOptions) => Promise<EmbeddedBroker>

/** What a test can do with a broker in this process and with one in another. */
export type BrokerControls = Pick<
  EmbeddedKafka,
  | 'bootstrapServers'
  | 'brokers'
  | 'clusterId'
  | 'clock'
  | 'faults'
  | 'recorder'
  | 'createTopics'
  | 'reset'
  | 'produce'
  | 'records'
  | 'get'
  | 'history'
  | 'waitForRecords'
  | 'waitForGroup'
  | 'caughtUp'
>

/**
 * A broker or a cluster in another process. What is synchronous in `startBroker`, such as
 * `faults.add`, is synchronous here too. `connectBroker` adds `TestIsolation`, `IdleWait`,
 * `FaultWait`, `GroupOffsets` and `RemoteParts`.
 */
export interface RemoteBroker extends BrokerControls, AsyncDisposable {
  readonly adminUrl: string
  /** Ends the waits of this object, and leaves the broker running. A test need not call it. */
  close(): Promise<void>
}

/** The nodes and addresses of a broker or a cluster in another process. */
export interface RemoteParts {
  /** The broker's registry, if it has one, with a login if that needs one. */
  readonly schemaRegistryUrl?: string
  /** For `newBroker` with `tls`, the PEM certificate that clients must trust. */
  readonly ca?: string
  /**
   * The variables that lead to this broker and its registry, such as KAFKA_BROKERS and
   * SCHEMA_REGISTRY_URL. Assign them to `process.env`, or pass them to a child process.
   */
  readonly env: Readonly<Record<string, string>>
  /** The nodes in the process of the admin port. */
  readonly nodes: readonly RemoteNode[]
  /** Resolves to the node that coordinates a group. After a failure, it waits for the next one. */
  coordinatorOf(groupId: string, options?: WaitOptions): Promise<RemoteNode>
}

export type RemoteNode = Pick<EmbeddedNode, 'id' | 'bootstrapServers' | 'stop' | 'kill' | 'start'>

export interface ConnectBrokerOptions {
  /** The URL of the admin port. Default: the variable OTTLA_ADMIN_URL. */
  readonly adminUrl?: string
  /** The PEM certificate to trust, if the admin port has TLS. */
  readonly ca?: string
  /** The user to authenticate as, if the admin port asks for one. Default: the login in its URL. */
  readonly user?: { readonly username: string; readonly password: string }
  /**
   * Adds an empty broker with these options, and controls that one until `close`, which removes it.
   * Test files that run in parallel need one each.
   */
  readonly newBroker?: NewBrokerOptions
}

/** The options of a broker that an admin port adds. It has neither the run's users nor its TLS. */
export interface NewBrokerOptions
  extends Pick<StartOptions, 'topics' | 'properties' | 'anyReplicationFactor' | 'users' | 'tls'> {
  /** Number of nodes. Default: 1. */
  readonly brokers?: number
  /** An empty Schema Registry for this broker alone. Default: true if the run has a registry. */
  readonly schemaRegistry?: boolean
}

/** Connects to the admin port of a broker in another process. Rejects if that does not answer. */
export type ConnectBroker = (options?: ConnectBrokerOptions) => Promise<RemoteBroker>
