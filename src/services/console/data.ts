// What the page receives from the server, as JSON. Both sides share this file, so it imports
// only types.
import type { Notice } from '../notices/notice.ts'

export interface SessionData {
  readonly pages: readonly {
    readonly name: string
    readonly title: string
    /** True if the page's service does not run beside the console. */
    readonly isOff?: boolean
  }[]
  /** The services beside the console, by their names for `--with`. Undefined without a broker. */
  readonly services?: readonly string[]
  /** The ports of the consoles of other nodes on this host. */
  readonly peerPorts: readonly string[]
  /** The visitor's user name, or undefined without a login. */
  readonly user?: string
  /** Whether the browser has sent a password. It cannot be made to forget a certificate. */
  readonly canLogOut?: boolean
  /** Undefined if the visitor can make changes, as far as the ACLs allow. */
  readonly whyReadOnly?: string
}

export interface ClusterData {
  readonly clusterId: string
  /** Number of partitions without a leader, and of partitions whose followers are behind. */
  readonly leaderless: number
  readonly underReplicated: number
  readonly brokers: readonly BrokerData[]
  /** The brokers that are fenced or do not answer. An unknown address is empty. */
  readonly unavailable: readonly BrokerData[]
  /** Why the metadata may be out of date, such as a missing quorum. */
  readonly problem: string | undefined
}

export interface BrokersData extends ClusterData {
  /** The first of the partitions that `underReplicated` counts. */
  readonly lacking: readonly LackingPartition[]
}

export interface LackingPartition {
  readonly topic: string
  readonly partition: number
  readonly hasLeader: boolean
  /** The brokers whose replicas are not in sync, or not available. */
  readonly missing: readonly number[]
}

export interface AlertData {
  /** True for a problem, and false for a warning. */
  readonly isSevere: boolean
  readonly subject: string
  /** The rest of the sentence that begins with `subject`. */
  readonly text: string
  /** The path segments of the page that the alert links to. */
  readonly place: readonly string[]
  /** The notice whose remedy is shown here, since a mirror has no page of its own. */
  readonly notice?: Notice
}

export interface OverviewData {
  readonly brokers: number
  /** The number of brokers that are not available. */
  readonly missingBrokers: number
  /** The counts of topics and partitions leave out internal topics. */
  readonly topics: number
  readonly partitions: number
  readonly alerts: readonly AlertData[]
}

export interface TrafficData {
  /** The records written per second, each averaged over the interval before its time. */
  readonly written: readonly Point[]
  readonly committed: readonly Point[]
  /** The lag of all groups, in records. */
  readonly lag: readonly Point[]
  /** The topics with the highest rates, and the groups with the largest lags. */
  readonly topics: readonly (readonly [name: string, perSecond: number])[]
  readonly groups: readonly (readonly [groupId: string, lag: number])[]
  readonly alerts: readonly AlertData[]
  /** Groups that may be stuck, which the console cannot tell, or not yet. */
  readonly doubts: readonly AlertData[]
  /** Groups without an offset behind old records, where healthy ones begin too. */
  readonly unknownLags: readonly AlertData[]
  /** False if the latest figures lack partitions or groups. */
  readonly isWhole: boolean
}

export interface TopicClientsData {
  readonly writers: readonly ClientData[]
  readonly readers: readonly ClientData[]
  /** True if the lists include the clients that brokers have seen producing and fetching. */
  readonly isWatched: boolean
  /** Sentences that say which clients may be missing from the lists, and why. */
  readonly gaps: readonly string[]
}

export interface ClientData {
  readonly name: string
  /** The client's protocol or kind, such as "Kafka" or "Webhook". */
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
  /** The number of partitions that the broker leads; `replicas` counts all that it holds. */
  readonly leads: number
  readonly replicas: number
  /** The size of the broker's logs, or undefined if it is not known. */
  readonly bytes?: number
}

export interface TopicKind {
  readonly isInternal: boolean
  /** The service whose state the topic holds, if any. */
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
  /** The size of the leaders' logs, or undefined if the user may not describe the cluster. */
  readonly bytes: number | undefined
}

export interface Point {
  readonly timeMs: number
  readonly value: number
}

export interface RateData {
  /** The records per second, each averaged over the interval before its time. */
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
  /** The leader's id, or -1 without a leader; the offsets are then unknown. */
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
  /** The setting's value, or null if it is secret. */
  readonly value: string | null
  readonly isDefault: boolean
  readonly documentation: string
}

export interface PositionData {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** The offset to which a reset would move a group, or a trim would move a partition's start. */
export interface OffsetChange extends PositionData {
  /** The topic's id. The change is refused if the topic has another id by then. */
  readonly topicId: string | undefined
  /** The present offset, or undefined if the group has not read the partition. */
  readonly current: number | undefined
  readonly endOffset: number
}

export interface ResetData extends OffsetChange {
  /** How many records the group skips. It is negative if the group reads records again. */
  readonly distance: number
}

export interface GroupData {
  readonly groupId: string
  readonly type: string
  readonly state: string
  /** Undefined if the user may not describe the group, and when there are very many groups. */
  readonly members?: number
  readonly lag?: number | undefined
  /** The lag in seconds. It is set only in the list of a topic's groups. */
  readonly lagSeconds?: number | undefined
}

export interface GroupDetails {
  readonly groupId: string
  readonly state: string
  readonly isShareGroup: boolean
  /** The sink connector that runs as the group's member, if one does. */
  readonly connector: string | undefined
  readonly assignor: string
  readonly coordinator: number
  readonly timeMs: number
  /** The lag in records, or undefined if it is unknown. */
  readonly lag: number | undefined
  /** The largest lag in seconds among the group's partitions. */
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
  /** The end of the partition, or undefined if it has no leader. */
  readonly endOffset?: number
  readonly lag?: number
  /** The age of the first record that is not committed. Undefined if it was not read. */
  readonly lagSeconds: number | undefined
  /** The offset of the first record that waits for the group, if the visitor may read it. */
  readonly nextOffset: number | undefined
  readonly topicId: string | undefined
  readonly isStuck: boolean
  /** The client ids of the members that read the partition. */
  readonly readBy: readonly string[]
}

export interface VersionData {
  readonly version: number
  readonly id: number
  readonly schemaType: string
}

/** A subject with its latest version. */
export interface SubjectData extends VersionData {
  readonly subject: string
  readonly versions: number
}

export interface SubjectDetails {
  readonly subject: string
  /** The subject's compatibility level, known only if a registry runs beside the console. */
  readonly compatibility?: string | undefined
  /** The subject's versions, in ascending order. */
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

export interface SampleData {
  /** A value that fits the schema. If it is undefined, `whyNot` has the reason. */
  readonly json?: string
  readonly whyNot?: string
  /** The names of the messages, if the schema is a Protobuf file. */
  readonly messages: readonly string[]
}

export interface AclsData {
  /** Whether the cluster has an authorizer. */
  readonly isEnabled: boolean
  readonly acls: readonly AclData[]
  /** The operations that an ACL can name, by the type of its resource. */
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

/** The header in which a list says what it may lack, as percent-encoded sentences. */
export const GAPS_HEADER = 'ottla-gaps'

/** The header in which a list says that it has left out what the visitor may not see. */
export const HIDDEN_HEADER = 'ottla-hidden'

/** The login that replaces a visitor's in the browser. It opens only the page `logout`. */
export const LOGGED_OUT = { user: 'logged-out', password: 'of-the-console' } as const

/** The body of every response that is not a success. */
export interface ProblemData {
  readonly problem: string
}
