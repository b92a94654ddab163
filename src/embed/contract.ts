/// <reference types="node" preserve="true" />

/**
 * The exported types of the package. This file imports nothing, so that no internal type is
 * published.
 */

/** Services to start with a broker, or with each node of a cluster, on free ports. */
export interface ServiceOptions {
  /** A Schema Registry with the HTTP API of Confluent, for Avro, JSON Schema and Protobuf. */
  readonly schemaRegistry?: boolean
  /** The web console. It has the TLS and the users of the broker. */
  readonly console?: boolean
  /** The HTTP gateway: REST Proxy, event streams, WebSocket and webhooks. */
  readonly http?: boolean
}

/** The URLs of the services that run. Those of a cluster lead to its first node. */
export interface ServiceAddresses {
  readonly schemaRegistryUrl?: string
  readonly consoleUrl?: string
  readonly httpUrl?: string
}

/** A broker in this process. Any Kafka client can connect to it. */
export interface EmbeddedBroker extends ServiceAddresses, AsyncDisposable {
  /** Comma-separated `host:port`, for clients that take a string. */
  readonly bootstrapServers: string
  /** The same addresses as a list, for clients such as kafkajs. */
  readonly brokers: string[]
  readonly host: string
  readonly port: number
  readonly clusterId: string
  /**
   * With `tls`: the PEM certificate that clients must trust. For kafkajs: `ssl: { ca: broker.ca }`.
   */
  readonly ca?: string
  /**
   * The broker's clock. Retention, compaction, session and transaction timeouts and record
   * timestamps follow it. Connections do not: long polls end by the machine's clock, and clients
   * have clocks of their own.
   */
  readonly clock: BrokerClock
  /** Makes requests fail on purpose. */
  readonly faults: Faults
  /** Records the latest requests and their answers. */
  readonly recorder: FlightRecorder
  /** Creates the topics that do not exist yet. Resolves when clients can use all of them. */
  createTopics(topics: readonly NewTopic[]): Promise<void>
  /**
   * Deletes all topics, records, groups, committed offsets and altered configs. Takes milliseconds;
   * connections stay open. Group members rejoin, and clients find recreated topics with their next
   * metadata refresh.
   */
  reset(): Promise<void>
  /**
   * Returns everything that the broker stores: records, offsets, groups, open transactions,
   * configs. Pass it to `restore`, to another broker (`startBroker({ snapshot })`), or save it to a
   * file. Only for brokers in memory.
   */
  snapshot(): Buffer
  /**
   * Replaces everything that the broker stores with a snapshot of this or another broker. Takes
   * milliseconds. The address stays the same; connections close, and clients reconnect by
   * themselves. Does not affect the clock, the fault rules or the recorder.
   */
  restore(snapshot: Buffer): Promise<void>
  /** Returns the current records of a topic, partition by partition, in offset order. */
  records(topic: string, options?: ReadOptions): Promise<StoredRecord[]>
  /**
   * Resolves with all matching records as soon as there are at least `count`. The error after a
   * timeout shows what the topic contains instead.
   */
  waitForRecords(topic: string, options?: WaitForRecordsOptions): Promise<StoredRecord[]>
  /**
   * Resolves when the group is in this state; a group that does not exist is 'Dead'. The error
   * after a timeout names its actual state.
   */
  waitForGroup(groupId: string, state: GroupState, options?: WaitOptions): Promise<GroupSnapshot>
  /**
   * Resolves when the group has committed the end offsets of all its topics, or of `topic` alone.
   */
  caughtUp(groupId: string, options?: WaitOptions & { readonly topic?: string }): Promise<void>
  /** Calls the listener for each event. Returns a function that removes the listener. */
  on<Name extends keyof BrokerEvents>(
    name: Name,
    listener: (event: BrokerEvents[Name]) => void,
  ): () => void
  /**
   * Stops the broker and closes all its sockets and files. Until then it keeps the process alive.
   * Idempotent.
   */
  close(): Promise<void>
}

export interface StartBrokerOptions extends ServiceOptions {
  /** Port to listen on. Default: 0, any free port. */
  readonly port?: number
  /** Address to listen on. Default: 127.0.0.1. */
  readonly host?: string
  /**
   * Where records are stored. 'memory', the default, leaves nothing behind; a directory is kept
   * when the broker closes.
   */
  readonly storage?: 'memory' | { readonly dir: string }
  /** Initial content: a snapshot of another broker. Requires memory storage. */
  readonly snapshot?: Buffer
  /**
   * Encrypts connections, with a certificate created at the start for `host` and localhost. Clients
   * find it in `ca` of the broker.
   */
  readonly tls?: boolean
  /**
   * If given, clients must authenticate as one of these users, with SASL PLAIN, SCRAM-SHA-256 or
   * SCRAM-SHA-512. Usernames must not contain colons. Neither usernames nor passwords may contain
   * commas, or begin or end with white space.
   */
  readonly users?: readonly { readonly username: string; readonly password: string }[]
  /** Topics to create before `startBroker` resolves. */
  readonly topics?: readonly (string | TopicSpec)[]
  /**
   * Groups with committed offsets, created before `startBroker` resolves. Their topics must be
   * among `topics`.
   */
  readonly groups?: readonly GroupSpec[]
  /** Any keys of a Kafka broker's server.properties. */
  readonly properties?: Readonly<Record<string, string | number | boolean>>
  /** A log level, or a logger with the methods of pino. Default: 'silent'. */
  readonly logger?: LogLevel | BrokerLogger
  /**
   * Seed of faults with a `probability`: the same seed and the same requests yield the same faults.
   * Default: 1.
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
  /** Lowered, with a warning, to the number of brokers. */
  readonly replicationFactor?: number
  /** kafkajs's form of `configs`. */
  readonly configEntries?: readonly { readonly name: string; readonly value: string }[]
}

/** A name, or a topic with settings. As in kafkajs, its name may be in the field `topic`. */
export type NewTopic = string | TopicSpec | (Omit<TopicSpec, 'name'> & { readonly topic: string })

export interface GroupSpec {
  readonly groupId: string
  readonly offsets: readonly {
    readonly topic: string
    readonly partition: number
    readonly offset: number
  }[]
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
   */
  advance(duration: number | string): Promise<void>
}

/**
 * Fault rules. They are checked in the order in which they were added, and the first one that
 * matches a request applies. Omitted fields of a rule match everything.
 */
export interface Faults {
  add(rule: FaultRule): ActiveFault
  /** Removes all rules and empties the log. Requests held by `hang` continue. */
  clear(): void
  /** Faults that fired, oldest first. Only the last 10,000 are kept. */
  readonly log: readonly FiredFault[]
}

export interface FaultRule {
  /** Names as in Kafka's protocol: 'Produce', 'Fetch', 'OffsetCommit', … */
  readonly api?: string | readonly string[]
  readonly apiVersion?: number
  readonly clientId?: string | RegExp
  /** Matches requests that name this topic. */
  readonly topic?: string
  /** Matches requests that name this partition, of `topic` if given. */
  readonly partition?: number
  /** Applies only to the nth request that matches all other fields, counted from 1. */
  readonly nth?: number
  /** Maximum number of times that the rule applies. Default: no limit. */
  readonly times?: number
  /** Probability, from 0 to 1, that the rule applies to a matching request. Default: 1. */
  readonly probability?: number
  readonly action: FaultAction
}

export type FaultAction =
  /**
   * Does not execute the request, and answers it with this error for everything that it names. The
   * names are those of Kafka's protocol, such as 'NOT_LEADER_OR_FOLLOWER'.
   */
  | { readonly error: string }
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
  /** The partitions that the request names, such as 'orders-0'. */
  readonly partitions: readonly string[]
}

export interface FlightRecorder {
  /** Oldest first. */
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

export interface ReadOptions {
  /** Default: all partitions. */
  readonly partition?: number
  readonly isolationLevel?: 'read_uncommitted' | 'read_committed'
  /** Maximum number of records. Default: 10,000. */
  readonly limit?: number
}

export interface WaitOptions {
  /** Timeout by the machine's clock, not the broker's. Default: 10,000. */
  readonly timeoutMs?: number
}

export interface WaitForRecordsOptions extends ReadOptions, WaitOptions {
  /** Maximum number of records to examine. Default: no limit. */
  readonly limit?: number
  /** Number of matching records to wait for. Default: 1. */
  readonly count?: number
  /** Selects the records that match. Default: all. */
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
  /** Returns the value parsed as JSON. Throws the errors of `JSON.parse`. */
  json(): unknown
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
  /** The broker cannot continue, because its disk failed or because of a bug. */
  readonly failed: { readonly error: Error }
  readonly closed: Record<string, never>
}

/** A cluster in this process. Each node is both broker and controller. */
export interface EmbeddedCluster extends ServiceAddresses, AsyncDisposable {
  /** Comma-separated `host:port` of all nodes. */
  readonly bootstrapServers: string
  readonly brokers: string[]
  readonly clusterId: string
  /** Indexed by node id. */
  readonly nodes: readonly EmbeddedNode[]
  /**
   * Creates the topics that do not exist yet, by default with up to three replicas. Resolves when
   * clients can use all of them.
   */
  createTopics(topics: readonly NewTopic[]): Promise<void>
  /** Stops all nodes. Idempotent. */
  close(): Promise<void>
}

export interface EmbeddedNode extends ServiceAddresses {
  readonly id: number
  readonly bootstrapServers: string
  readonly state: 'running' | 'isolated' | 'stopped'
  /** Stops the node cleanly: it hands over its partitions first. */
  stop(): Promise<void>
  /** Stops the node without notice, like a crash. Its stored data is kept. */
  kill(): Promise<void>
  /** Starts the node again with its stored data. */
  start(): Promise<void>
  /** Disconnects the node from clients and other nodes. */
  isolate(): void
  heal(): void
}

export interface StartClusterOptions extends ServiceOptions {
  /** Number of nodes. Default: 3. */
  readonly brokers?: number
  /** Address to listen on. Default: 127.0.0.1. */
  readonly host?: string
  /** Racks, assigned to the nodes in turn. */
  readonly racks?: readonly string[]
  /**
   * 'memory', the default, leaves nothing behind. A directory gets a subdirectory for each node,
   * and is kept.
   */
  readonly storage?: 'memory' | { readonly dir: string }
  readonly topics?: readonly (string | TopicSpec)[]
  /** Broker configuration for all nodes. */
  readonly properties?: Readonly<Record<string, string | number | boolean>>
  readonly logger?: LogLevel | BrokerLogger
}

/** Starts a cluster in this process. Resolves when all nodes are in service. */
export type StartCluster = (options?: StartClusterOptions) => Promise<EmbeddedCluster>

/** Starts a broker in this process. Resolves when clients can produce and consume. */
export type StartBroker = (options?: StartBrokerOptions) => Promise<EmbeddedBroker>
