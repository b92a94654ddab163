import type { ottla } from './generated/proto/metadata.js'
import { toNumber } from './protobuf-values.ts'

// The records of the metadata log for mirrors. metadata.proto defines their encoding and meaning.

export interface MirrorRecord {
  readonly type: 'MirrorRecord'
  readonly name: string
  readonly sourceClusterId: string
  /** The client properties for the source cluster, including secrets. */
  readonly properties: ReadonlyMap<string, string>
  readonly topics: readonly string[]
  readonly patterns: readonly string[]
  readonly excludedPatterns: readonly string[]
  readonly copiesAcls: boolean
  readonly isStopped: boolean
  readonly stoppedTopics: readonly string[]
  readonly unknownFields?: readonly Uint8Array[]
}

export interface RemoveMirrorRecord {
  readonly type: 'RemoveMirrorRecord'
  readonly name: string
  readonly unknownFields?: readonly Uint8Array[]
}

/** Each state's index is its number in metadata.proto. */
export const MIRROR_STATES = ['checking', 'copying', 'failed', 'stopping'] as const
export type MirrorState = (typeof MIRROR_STATES)[number]

export interface MirrorGap {
  readonly partition: number
  readonly startOffset: number
  readonly endOffset: number
  readonly missedCount: number
}

export interface MirroredTopicRecord {
  readonly type: 'MirroredTopicRecord'
  readonly topicId: string
  readonly mirrorName: string
  readonly sourceTopicId: string
  readonly state: MirrorState
  readonly failure: string
  readonly confirmedPartitions: readonly number[]
  readonly sourceConfigs: ReadonlyMap<string, string>
  readonly skippedConfigs: readonly string[]
  readonly gaps: readonly MirrorGap[]
  readonly unknownFields?: readonly Uint8Array[]
}

export interface RemoveMirroredTopicRecord {
  readonly type: 'RemoveMirroredTopicRecord'
  readonly topicId: string
  readonly unknownFields?: readonly Uint8Array[]
}

type WireMirror = ottla.metadata.MirrorRecord.$Properties
type WireTopic = ottla.metadata.MirroredTopicRecord.$Properties
type WireSetting = ottla.metadata.Setting.$Properties

export function mirrorToWire(record: MirrorRecord): WireMirror {
  const { name, sourceClusterId, copiesAcls, isStopped } = record
  return {
    name,
    sourceClusterId,
    properties: settingsToWire(record.properties),
    topics: [...record.topics],
    patterns: [...record.patterns],
    excludedPatterns: [...record.excludedPatterns],
    copiesAcls,
    isStopped,
    stoppedTopics: [...record.stoppedTopics],
  }
}

export function mirrorFromWire(wire: WireMirror): MirrorRecord {
  return {
    type: 'MirrorRecord',
    name: wire.name ?? '',
    sourceClusterId: wire.sourceClusterId ?? '',
    properties: settingsFromWire(wire.properties),
    topics: wire.topics ?? [],
    patterns: wire.patterns ?? [],
    excludedPatterns: wire.excludedPatterns ?? [],
    copiesAcls: wire.copiesAcls ?? false,
    isStopped: wire.isStopped ?? false,
    stoppedTopics: wire.stoppedTopics ?? [],
  }
}

/** Converts all fields but the topic id, which the caller adds. */
export function mirroredTopicToWire(record: MirroredTopicRecord): WireTopic {
  const { mirrorName, sourceTopicId, failure } = record
  return {
    mirrorName,
    sourceTopicId,
    state: MIRROR_STATES.indexOf(record.state),
    failure,
    confirmedPartitions: [...record.confirmedPartitions],
    sourceConfigs: settingsToWire(record.sourceConfigs),
    skippedConfigs: [...record.skippedConfigs],
    gaps: [...record.gaps],
  }
}

/** Returns undefined for a state that only a later release knows. */
export function mirroredTopicFromWire(
  wire: WireTopic,
  topicId: string,
): MirroredTopicRecord | undefined {
  const state = MIRROR_STATES[wire.state ?? 0]
  if (state === undefined) return undefined
  return {
    type: 'MirroredTopicRecord',
    topicId,
    mirrorName: wire.mirrorName ?? '',
    sourceTopicId: wire.sourceTopicId ?? '',
    state,
    failure: wire.failure ?? '',
    confirmedPartitions: wire.confirmedPartitions ?? [],
    sourceConfigs: settingsFromWire(wire.sourceConfigs),
    skippedConfigs: wire.skippedConfigs ?? [],
    gaps: (wire.gaps ?? []).map((gap) => ({
      partition: gap.partition ?? 0,
      startOffset: toNumber(gap.startOffset ?? 0),
      endOffset: toNumber(gap.endOffset ?? 0),
      missedCount: toNumber(gap.missedCount ?? 0),
    })),
  }
}

function settingsToWire(settings: ReadonlyMap<string, string>): WireSetting[] {
  return [...settings].map(([key, value]) => ({ key, value }))
}

function settingsFromWire(wire: readonly WireSetting[] | null | undefined): Map<string, string> {
  return new Map(wire?.map(({ key, value }) => [key ?? '', value ?? '']))
}
