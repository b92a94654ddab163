import type { MirrorRecord, MirrorState } from './mirror-records.ts'

/** The JSON in the `details` field of OttlaMirror requests and responses, for each action. */
export interface MirrorActions {
  readonly create: { request: NewMirror; response: MirrorDescription }
  /** The name '' stands for all mirrors. */
  readonly describe: { request: null; response: readonly MirrorDescription[] }
  readonly stop: { request: MirrorStop; response: StopProgress }
  readonly accept: { request: null; response: null }
  readonly delete: { request: null; response: null }
  /** Nodes send this action to each other, to get one broker's view of a mirror. */
  readonly status: { request: null; response: MirrorStatus }
  /** Nodes send this action to the active controller, to change a mirror's metadata. */
  readonly alter: { request: MirrorChange; response: readonly MirrorProblem[] }
}

export type MirrorAction = keyof MirrorActions

export type Entries = readonly (readonly [key: string, value: string])[]

export interface NewMirror
  extends Pick<MirrorRecord, 'topics' | 'patterns' | 'excludedPatterns' | 'copiesAcls'> {
  /** The client properties for the source cluster. Keys and certificates are PEM, never paths. */
  readonly properties: Entries
  /** If true, a running mirror of this name gets this definition. */
  readonly replaces: boolean
}

export interface MirrorStop {
  /** The topics to stop copying. An empty list stops the whole mirror. */
  readonly topics: readonly string[]
  /** If true, the mirror stops at once, without contacting the source. */
  readonly isForced: boolean
  /** `sourceEnd` of an earlier response. A planned stop happens only if it is still the same. */
  readonly expectedSourceEnd: number | null
  /** A planned stop happens only if `StopProgress.pace` is at most this. Default: no limit. */
  readonly maxPauseMs?: number | undefined
}

/** The longest recent pause of a producer of the source that may write again. */
export interface ProducerPace {
  readonly topic: string
  readonly pauseMs: number
}

export interface StopProgress {
  /** True once the topics are no longer copied. They accept writes a moment later. */
  readonly hasStopped: boolean
  readonly topics: readonly string[]
  /** The sum of the end offsets at the source. Null after a forced stop. */
  readonly sourceEnd: number | null
  readonly lagRecords: number | null
  /** Partitions of the source with a transaction that is still open. */
  readonly undecided: readonly string[]
  /** Groups whose members at the source may still commit other offsets. */
  readonly readingGroups: readonly string[]
  /** The source producers' longest recent pause, set only when nothing else delays the stop. */
  readonly pace?: ProducerPace | undefined
  /** Records that have reached the source while a planned stop took effect. */
  readonly lateRecords: number
  readonly warnings: readonly string[]
}

export interface MirrorProblem {
  /** Null if the problem concerns the whole mirror. */
  readonly topic: string | null
  readonly message: string
}

export interface CopyStatus {
  readonly topic: string
  readonly partition: number
  /** The high watermark of the copy. */
  readonly endOffset: number
  /** Null until the source has answered. */
  readonly sourceEndOffset: number | null
  readonly lagRecords: number | null
  /** How long ago the copy last had all records of the source. */
  readonly lagMs: number | null
  /** Why the partition is not being copied, or null. */
  readonly problem: string | null
}

export interface MirrorStatus {
  /** The status of each copied partition that the broker leads. */
  readonly copies: readonly CopyStatus[]
  /** Null unless the broker coordinates the mirror. */
  readonly sync: SyncStatus | null
}

export interface SyncStatus {
  /** When topics, ACLs and group offsets were last synced. */
  readonly syncedAtMs: number | null
  readonly groupCount: number
  readonly aclCount: number
  readonly problems: readonly MirrorProblem[]
  readonly notes: readonly string[]
}

export interface MirrorDescription extends SyncStatus {
  readonly name: string
  readonly state: 'copying' | 'failing' | 'stopping' | 'stopped'
  readonly source: string
  readonly sourceClusterId: string
  readonly patterns: readonly string[]
  readonly excludedPatterns: readonly string[]
  /** The lag of all partitions together, or null if that of any partition is unknown. */
  readonly lagRecords: number | null
  readonly lagMs: number | null
  readonly topics: readonly MirroredTopicDescription[]
  /** The notices of `src/services/notices`. A broker of a release before 0.4.0 sends none. */
  readonly notices?: unknown
}

export interface MirroredTopicDescription {
  readonly topic: string
  readonly state: MirrorState | 'stopped'
  readonly partitionCount: number
  readonly lagRecords: number | null
  readonly lagMs: number | null
  /** Offsets that the source has deleted before they were copied. */
  readonly missedRecords: number
  /** Configs of the source that this cluster does not take. */
  readonly skippedConfigs: readonly string[]
  readonly partitions: readonly CopyStatus[]
}

/** A topic as the source has it. */
export interface SourceTopic {
  readonly name: string
  readonly sourceTopicId: string
  readonly replicationFactor: number
  /** The leader epoch of each partition. */
  readonly leaderEpochs: readonly number[]
  readonly configs: Entries
  /** Id of an empty topic of this name here, which becomes the copy. */
  readonly emptyTopicId?: string | undefined
}

export interface CopiedPartitionId {
  readonly topicId: string
  readonly partition: number
}

/** Has the fields of an AccessControlEntryRecord. */
export interface CopiedAcl {
  readonly id: string
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

export type MirrorChange =
  | { readonly type: 'define'; readonly mirror: NewMirror; readonly sourceClusterId: string }
  /** Stores the same properties with another encryption, unless they are no longer `expected`. */
  | {
      readonly type: 'encrypt'
      readonly expected: NewMirror['properties']
      readonly properties: NewMirror['properties']
    }
  /** Creates copies, and gives them the partitions, epochs and configs of the source. */
  | { readonly type: 'follow'; readonly topics: readonly SourceTopic[] }
  | {
      readonly type: 'raise'
      readonly partitions: readonly (CopiedPartitionId & { readonly sourceEpoch: number })[]
    }
  /** The source has deleted these offsets, up to the end (exclusive), before they were copied. */
  | {
      readonly type: 'miss'
      readonly partitions: readonly (CopiedPartitionId & {
        readonly startOffset: number
        readonly endOffset: number
      })[]
    }
  /** A user has accepted the missed offsets, so they are counted from 0 again. */
  | { readonly type: 'accept'; readonly topicIds: readonly string[] }
  /** The leaders of these partitions have done what the topic's state asks of them. */
  | {
      readonly type: 'confirm'
      readonly state: 'checking' | 'stopping'
      readonly partitions: readonly CopiedPartitionId[]
    }
  /** The local topic has turned out not to be empty, so it does not become a copy. */
  | { readonly type: 'release'; readonly topicId: string }
  | { readonly type: 'fail'; readonly topicId: string; readonly reason: string }
  | { readonly type: 'acls'; readonly added: readonly CopiedAcl[]; readonly removedIds: string[] }
  | { readonly type: 'stop'; readonly topicIds: readonly string[] }
  /** Nothing more is copied, and the credentials are forgotten. */
  | { readonly type: 'end' }
  | { readonly type: 'delete' }
