import {
  readStreamsGroupCurrentMemberAssignmentKey,
  readStreamsGroupCurrentMemberAssignmentValue,
  readStreamsGroupMemberMetadataKey,
  readStreamsGroupMemberMetadataValue,
  readStreamsGroupMetadataKey,
  readStreamsGroupMetadataValue,
  readStreamsGroupTargetAssignmentMemberKey,
  readStreamsGroupTargetAssignmentMemberValue,
  readStreamsGroupTargetAssignmentMetadataKey,
  readStreamsGroupTargetAssignmentMetadataValue,
  readStreamsGroupTopologyKey,
  readStreamsGroupTopologyValue,
  type StreamsGroupCurrentMemberAssignmentValue,
  type StreamsGroupTopologyValueDraft,
  type Writer,
  writeStreamsGroupCurrentMemberAssignmentKey,
  writeStreamsGroupCurrentMemberAssignmentValue,
  writeStreamsGroupMemberMetadataKey,
  writeStreamsGroupMemberMetadataValue,
  writeStreamsGroupMetadataKey,
  writeStreamsGroupMetadataValue,
  writeStreamsGroupTargetAssignmentMemberKey,
  writeStreamsGroupTargetAssignmentMemberValue,
  writeStreamsGroupTargetAssignmentMetadataKey,
  writeStreamsGroupTargetAssignmentMetadataValue,
  writeStreamsGroupTopologyKey,
  writeStreamsGroupTopologyValue,
} from '#protocol'
import type { StoredRecord } from '../../coordinator/partition-store.ts'
import { KEY_VERSION, prefixOf, withPrefix } from '../../coordinator/prefixed.ts'
import type { Assignment } from '../assignment.ts'
import { stateCodes, stateOf } from '../consumer/consumer-records.ts'
import type { CurrentAssignment } from '../consumer/reconciliation.ts'
import { assignedTasks, type TaskIds, taskName, tasksByRole } from './streams-tasks.ts'

/** Records of streams groups in `__consumer_offsets` (KIP-1071). A null value is a tombstone. */
export type StreamsRecord =
  | StreamsEpochRecord
  | StreamsMemberRecord
  | StreamsTargetEpochRecord
  | StreamsTargetRecord
  | StreamsCurrentRecord
  | StreamsTopologyRecord

export interface StreamsEpochRecord {
  readonly type: 'streams epoch'
  readonly groupId: string
  readonly value: StreamsEpoch | null
}

/** The group epoch, and the values whose change raises it because the targets depend on them. */
export interface StreamsEpoch {
  readonly epoch: number
  /** Hash of the topology's topics. */
  readonly metadataHash: number
  /** Epoch of the topology if all its topics are valid, otherwise -1. */
  readonly validatedTopologyEpoch: number
  /** The number of standby replicas per task, or -1 if it is unknown. */
  readonly standbyReplicas: number
}

export interface StreamsMemberRecord {
  readonly type: 'streams member'
  readonly groupId: string
  readonly memberId: string
  readonly value: StreamsMemberFacts | null
}

/** The metadata that a member reports. Each thread of an application's process is a member. */
export interface StreamsMemberFacts {
  /** KIP-345: the instance id of a static member, which survives restarts. */
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly topologyEpoch: number
  readonly processId: string
  /** Address of the process for interactive queries. */
  readonly userEndpoint: Endpoint | null
  readonly clientTags: readonly { readonly key: string; readonly value: string }[]
}

export interface Endpoint {
  readonly host: string
  readonly port: number
}

export interface StreamsTargetEpochRecord {
  readonly type: 'streams target epoch'
  readonly groupId: string
  readonly value: {
    /** The group epoch for which the targets were computed. */
    readonly assignmentEpoch: number
    readonly assignmentTimestamp: number
  } | null
}

export interface StreamsTargetRecord {
  readonly type: 'streams target'
  readonly groupId: string
  readonly memberId: string
  readonly value: Assignment | null
}

export interface StreamsCurrentRecord {
  readonly type: 'streams current'
  readonly groupId: string
  readonly memberId: string
  readonly value: StreamsCurrent | null
}

export interface StreamsCurrent extends CurrentAssignment {
  /**
   * Epoch since which the member has each active task, by `taskName`.
   * The task's offsets may be committed with any epoch since then.
   */
  readonly since: ReadonlyMap<string, number>
}

export interface StreamsTopologyRecord {
  readonly type: 'streams topology'
  readonly groupId: string
  readonly value: Topology | null
}

/** An application's subtopologies, with the topics that they read, write and keep state in. */
export type Topology = StreamsGroupTopologyValueDraft
export type Subtopology = Topology['subtopologies'][number]

const VALUE_VERSION = 0
/** The only group config that affects the targets, by Kafka's name. */
const STANDBY_REPLICAS = 'num.standby.replicas'

const keyTypes: Readonly<Record<StreamsRecord['type'], number>> = {
  'streams epoch': 17,
  'streams member': 19,
  'streams target epoch': 20,
  'streams target': 21,
  'streams current': 22,
  'streams topology': 23,
}

export function isStreamsRecord(record: { readonly type: string }): record is StreamsRecord {
  return record.type in keyTypes
}

export function encodeStreamsRecord(record: StreamsRecord): StoredRecord {
  const key = withPrefix(keyTypes[record.type], (writer) => writeKey(writer, record))
  if (record.value === null) return { key, value: null }
  return { key, value: withPrefix(VALUE_VERSION, (writer) => writeValue(writer, record)) }
}

function writeKey(writer: Writer, record: StreamsRecord): void {
  switch (record.type) {
    case 'streams epoch':
      writeStreamsGroupMetadataKey(writer, record, KEY_VERSION)
      break
    case 'streams member':
      writeStreamsGroupMemberMetadataKey(writer, record, KEY_VERSION)
      break
    case 'streams target epoch':
      writeStreamsGroupTargetAssignmentMetadataKey(writer, record, KEY_VERSION)
      break
    case 'streams target':
      writeStreamsGroupTargetAssignmentMemberKey(writer, record, KEY_VERSION)
      break
    case 'streams current':
      writeStreamsGroupCurrentMemberAssignmentKey(writer, record, KEY_VERSION)
      break
    case 'streams topology':
      writeStreamsGroupTopologyKey(writer, record, KEY_VERSION)
      break
  }
}

function writeValue(writer: Writer, { type, value }: StreamsRecord): void {
  if (value === null) return
  switch (type) {
    case 'streams epoch': {
      const { standbyReplicas, ...epoch } = value
      const lastAssignmentConfigs = [{ key: STANDBY_REPLICAS, value: String(standbyReplicas) }]
      writeStreamsGroupMetadataValue(writer, { ...epoch, lastAssignmentConfigs }, VALUE_VERSION)
      break
    }
    case 'streams member':
      writeStreamsGroupMemberMetadataValue(writer, value, VALUE_VERSION)
      break
    case 'streams target epoch':
      writeStreamsGroupTargetAssignmentMetadataValue(writer, value, VALUE_VERSION)
      break
    case 'streams target':
      writeStreamsGroupTargetAssignmentMemberValue(writer, tasksByRole(value), VALUE_VERSION)
      break
    case 'streams current':
      writeCurrent(writer, value)
      break
    case 'streams topology':
      writeStreamsGroupTopologyValue(writer, value, VALUE_VERSION)
      break
  }
}

function writeCurrent(writer: Writer, current: StreamsCurrent): void {
  const { memberEpoch, previousMemberEpoch, state, since } = current
  const withEpochs = (tasks: readonly TaskIds[]) =>
    tasks.map(({ subtopologyId, partitions }) => ({
      subtopologyId,
      partitions,
      assignmentEpochs: partitions.map(
        (partition) => since.get(taskName(subtopologyId, partition)) ?? memberEpoch,
      ),
    }))
  const assigned = tasksByRole(current.assigned)
  const pending = tasksByRole(current.pendingRevocation)
  const value = {
    memberEpoch,
    previousMemberEpoch,
    state: stateCodes[state],
    ...assigned,
    activeTasks: withEpochs(assigned.activeTasks),
    activeTasksPendingRevocation: withEpochs(pending.activeTasks),
    standbyTasksPendingRevocation: pending.standbyTasks,
    warmupTasksPendingRevocation: pending.warmupTasks,
  }
  writeStreamsGroupCurrentMemberAssignmentValue(writer, value, VALUE_VERSION)
}

/** Decodes a record. Returns undefined for other key types, and throws if the data is malformed. */
export function decodeStreamsRecord({ key, value }: StoredRecord): StreamsRecord | undefined {
  const end = key.length
  const at = [2, value?.length ?? 0, value === null ? VALUE_VERSION : prefixOf(value)] as const
  switch (prefixOf(key)) {
    case keyTypes['streams epoch']: {
      const names = readStreamsGroupMetadataKey(key, 2, end, KEY_VERSION)
      if (value === null) return { type: 'streams epoch', ...names, value }
      const stored = readStreamsGroupMetadataValue(value, ...at)
      const { epoch, metadataHash, validatedTopologyEpoch, lastAssignmentConfigs } = stored
      const config = lastAssignmentConfigs?.find((entry) => entry.key === STANDBY_REPLICAS)
      const basis = {
        epoch,
        // A hash written by Kafka has 64 bits and could never match here, so it is replaced with 0.
        metadataHash: Number.isSafeInteger(metadataHash) ? metadataHash : 0,
        validatedTopologyEpoch,
        standbyReplicas: Number(config?.value ?? -1),
      }
      return { type: 'streams epoch', ...names, value: basis }
    }
    case keyTypes['streams member']: {
      const names = readStreamsGroupMemberMetadataKey(key, 2, end, KEY_VERSION)
      const facts = value && readStreamsGroupMemberMetadataValue(value, ...at)
      return { type: 'streams member', ...names, value: facts }
    }
    case keyTypes['streams target epoch']: {
      const names = readStreamsGroupTargetAssignmentMetadataKey(key, 2, end, KEY_VERSION)
      const target = value && readStreamsGroupTargetAssignmentMetadataValue(value, ...at)
      return { type: 'streams target epoch', ...names, value: target }
    }
    case keyTypes['streams target']: {
      const names = readStreamsGroupTargetAssignmentMemberKey(key, 2, end, KEY_VERSION)
      const tasks = value && readStreamsGroupTargetAssignmentMemberValue(value, ...at)
      return { type: 'streams target', ...names, value: tasks && assignedTasks(tasks) }
    }
    case keyTypes['streams current']: {
      const names = readStreamsGroupCurrentMemberAssignmentKey(key, 2, end, KEY_VERSION)
      const stored = value && readStreamsGroupCurrentMemberAssignmentValue(value, ...at)
      return { type: 'streams current', ...names, value: stored && currentOf(stored) }
    }
    case keyTypes['streams topology']: {
      const names = readStreamsGroupTopologyKey(key, 2, end, KEY_VERSION)
      const topology = value && readStreamsGroupTopologyValue(value, ...at)
      return { type: 'streams topology', ...names, value: topology }
    }
    default:
      return undefined
  }
}

function currentOf(stored: StreamsGroupCurrentMemberAssignmentValue): StreamsCurrent {
  const { memberEpoch, previousMemberEpoch, state } = stored
  const since = new Map<string, number>()
  for (const tasks of [...stored.activeTasks, ...stored.activeTasksPendingRevocation]) {
    for (const [index, partition] of tasks.partitions.entries()) {
      const epoch = tasks.assignmentEpochs?.[index] ?? memberEpoch
      since.set(taskName(tasks.subtopologyId, partition), epoch)
    }
  }
  return {
    memberEpoch,
    previousMemberEpoch,
    state: stateOf(state),
    assigned: assignedTasks(stored),
    pendingRevocation: assignedTasks({
      activeTasks: stored.activeTasksPendingRevocation,
      standbyTasks: stored.standbyTasksPendingRevocation,
      warmupTasks: stored.warmupTasksPendingRevocation,
    }),
    since,
  }
}
