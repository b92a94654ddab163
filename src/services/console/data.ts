// What the page receives from the server, as JSON. Both sides share this file, so it imports
// nothing.

export interface SessionData {
  readonly pages: readonly { readonly name: string; readonly title: string }[]
  /** The services beside the console, by their names for `--with`. Undefined without a broker. */
  readonly services?: readonly string[]
  /** Undefined without a login. */
  readonly user?: string
  /** Undefined if the visitor can make changes, as far as the ACLs allow. */
  readonly whyReadOnly?: string
}

export interface ClusterData {
  readonly clusterId: string
  /** Number of partitions without a leader, and of partitions whose followers are behind. */
  readonly leaderless: number
  readonly underReplicated: number
  readonly brokers: readonly BrokerData[]
}

/** Something that needs attention. */
export interface AlertData {
  /** False for a warning. */
  readonly isSevere: boolean
  readonly subject: string
  /** Continues the subject as a sentence. */
  readonly text: string
  /** The parts of the address of its page. */
  readonly place: readonly string[]
}

export interface OverviewData {
  readonly brokers: number
  /** Those that have replicas, and are not available. */
  readonly missingBrokers: number
  /** These two leave out internal topics. */
  readonly topics: number
  readonly partitions: number
  readonly alerts: readonly AlertData[]
}

export interface TrafficData {
  /** Records per second, in the step before each time. */
  readonly written: readonly Point[]
  readonly committed: readonly Point[]
  /** In records. */
  readonly lag: readonly Point[]
  /** The topics with the highest rates, and the groups with the largest lags. */
  readonly topics: readonly (readonly [name: string, perSecond: number])[]
  readonly groups: readonly (readonly [groupId: string, lag: number])[]
  readonly alerts: readonly AlertData[]
}

export interface TopicClientsData {
  readonly writers: readonly ClientData[]
  readonly readers: readonly ClientData[]
  /** Whether the brokers note who produces and fetches. */
  readonly isWatched: boolean
  /** Sentences that say who may be missing. */
  readonly gaps: readonly string[]
}

export interface ClientData {
  readonly name: string
  /** Its protocol, or its kind. */
  readonly through: string
  readonly details?: string
  readonly place?: readonly string[]
  readonly idleSeconds?: number
  readonly lag?: number | null | undefined
}

export interface BrokerData {
  readonly id: number
  readonly address: string
  readonly rack: string | null
  readonly isController: boolean
  /** Number of partitions that it leads, and of all of its replicas. */
  readonly leads: number
  readonly replicas: number
  /** Undefined if the broker does not say. */
  readonly bytes?: number
}

export interface TopicKind {
  readonly isInternal: boolean
  /** Whose state the topic has, if it is that of a service. */
  readonly owner?: string
}

export interface TopicData extends TopicKind {
  readonly name: string
  readonly partitions: number
  readonly replicas: number
  readonly leaderless: number
  readonly underReplicated: number
  /** Offsets between start and end. Undefined in clusters with very many partitions. */
  readonly records?: number
}

export interface TopicSize {
  readonly name: string
  readonly records: number | undefined
  /** Of the leaders' logs. Undefined if the user may not describe the cluster. */
  readonly bytes: number | undefined
}

export interface Point {
  readonly timeMs: number
  readonly value: number
}

export interface RateData {
  /** Records per second, in the step before each time. */
  readonly points: readonly Point[]
}

export interface SqlData {
  /** What to install, if the server lacks DuckDB. */
  readonly whyNot?: string
}

export interface TopicDetails extends TopicKind {
  readonly name: string
  readonly topicId: string
  readonly partitions: readonly PartitionData[]
  readonly settings: readonly SettingData[]
}

export interface PartitionData {
  readonly partition: number
  /** -1 without a leader; the offsets are then unknown. */
  readonly leader: number
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
  readonly startOffset?: number
  readonly endOffset?: number
  /** Size of the leader's log. */
  readonly bytes?: number
}

export interface SettingData {
  readonly name: string
  /** Null if it is secret. */
  readonly value: string | null
  readonly isDefault: boolean
  readonly documentation: string
}

/** A position in each partition, such as `0:17,1:4`. */
export type Cursor = string

export interface RecordsData {
  readonly records: readonly RecordData[]
  /** Says which batches among them cannot be read, and why. */
  readonly unreadable: readonly string[]
  /** Where reading continues in the same direction. */
  readonly position: Cursor
  /** Whether nothing is left in that direction. */
  readonly isComplete: boolean
  /** Number of records read, which is larger than that of `records` if they were filtered. */
  readonly scanned: number
  /** Number of offsets that are left in that direction. */
  readonly left: number
  /** The ends of the partitions, from where new records can be followed. */
  readonly end: Cursor
}

export interface PositionData {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** A page of the records of one key, the newest first. */
export interface KeyData {
  readonly partition: number
  /** For a conditional append. -1 if the key has no record, or is deleted. */
  readonly expectedOffset: number
  readonly records: readonly RecordData[]
  /** Selects the next page; undefined on the last. */
  readonly before?: number
}

export interface RecordData {
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  /**
   * Whether its transaction was aborted or is still open, so that consumers with
   * isolation.level=read_committed do not get it. A committed record behind an open transaction
   * counts as open, because they wait for that one.
   */
  readonly transaction?: 'aborted' | 'open'
  /** Of a dead letter: where its record was. */
  readonly origin?: PositionData
  readonly key: FieldData | null
  readonly value: FieldData | null
  readonly headers: readonly { readonly name: string; readonly value: FieldData | null }[]
}

/** A key, a value or the value of a header. */
export interface FieldData {
  /**
   * The beginning of a long field. Without text, the number in 4 or 8 bytes, and else dots for
   * bytes that are not text.
   */
  readonly text: string
  /** Size of the whole field. */
  readonly bytes: number
  readonly isBinary: boolean
  /** Whether `text` is only the beginning. */
  readonly isCut?: boolean
  /** Id in a schema registry, which precedes `text` in Confluent's wire format. */
  readonly schemaId?: number
}

export interface ExportSize {
  /** How many it reads. A filter, compaction or transactions make the records fewer. */
  readonly offsets: number
}

export interface RedriveStep {
  /** The next step is that of `from=after:POSITION` and `until=END`. */
  readonly position: Cursor
  readonly end: Cursor
  /** Number of offsets between them. */
  readonly left: number
}

export interface RedrivePlan extends RedriveStep {
  readonly topics: readonly { readonly name: string; readonly letters: number }[]
  /** The webhook subscriptions that some of the letters are from. */
  readonly subscriptions: readonly string[]
}

export interface RedriveResult extends RedriveStep {
  readonly sent: number
  readonly failed: readonly {
    readonly partition: number
    readonly offset: number
    readonly reason: string
  }[]
}

/** Where a reset would move a group, or a trim the start of a partition. */
export interface OffsetChange extends PositionData {
  /** The change is refused if the topic has another one by then. */
  readonly topicId: string | undefined
  /** Undefined if the group has not read the partition. */
  readonly current: number | undefined
  readonly endOffset: number
}

export interface GroupData {
  readonly groupId: string
  readonly type: string
  readonly state: string
  /** Undefined if the user may not describe the group, and when there are very many groups. */
  readonly members?: number
  readonly lag?: number
  /** Only among the groups of a topic. */
  readonly lagSeconds?: number | undefined
}

export interface GroupDetails {
  readonly groupId: string
  readonly state: string
  readonly assignor: string
  readonly coordinator: number
  /** When it was looked at. */
  readonly timeMs: number
  /** The largest of its partitions. */
  readonly lagSeconds: number | undefined
  /** Why records of a share group wait for their dead letters. */
  readonly problem?: string | undefined
  readonly members: readonly MemberData[]
  readonly partitions: readonly ProgressData[]
}

export interface MemberData {
  readonly memberId: string
  readonly clientId: string
  readonly host: string
  readonly partitions: number
}

export interface ProgressData {
  readonly topic: string
  readonly partition: number
  readonly committedOffset?: number
  /** Undefined without a leader. */
  readonly endOffset?: number
  readonly lag?: number
  /** The age of the first record that is not committed. Undefined if it was not read. */
  readonly lagSeconds: number | undefined
  /** The client ids of the members that read it. */
  readonly readBy: readonly string[]
}

export interface VersionData {
  readonly version: number
  readonly id: number
  readonly schemaType: string
}

/** With its latest version. */
export interface SubjectData extends VersionData {
  readonly subject: string
  readonly versions: number
}

export interface SubjectDetails {
  readonly subject: string
  /** Undefined unless a registry runs beside the console. */
  readonly compatibility?: string | undefined
  /** In ascending order. */
  readonly versions: readonly VersionData[]
}

export interface SchemaData extends VersionData {
  readonly schema: string
  readonly references: readonly {
    readonly name: string
    readonly subject: string
    readonly version: number
  }[]
}

export interface AclsData {
  /** Whether the cluster has an authorizer. */
  readonly isEnabled: boolean
  readonly acls: readonly AclData[]
  /** What an ACL can name, by the type of its resource. */
  readonly operations?: Readonly<Record<string, readonly string[]>>
}

export interface AclData {
  readonly principal: string
  readonly host: string
  readonly isAllowed: boolean
  readonly operation: string
  readonly resourceType: string
  readonly resourceName: string
  readonly isPrefix: boolean
}

/** The body of every response that is not a success. */
export interface ProblemData {
  readonly problem: string
}
