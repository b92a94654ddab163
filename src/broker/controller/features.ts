import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import type { ReleaseFacts } from '../../config/like/facts.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { Decision } from './decision.ts'

export type SupportedFeatures = ReadonlyMap<string, readonly [lowest: number, highest: number]>

/**
 * Features of the cluster (KIP-584), with the lowest and highest level that this broker supports.
 * The names are Kafka's. A level above 0 promises clients everything that it stands for in Kafka.
 */
export const supportedFeatures: SupportedFeatures = new Map([
  // Level 33 is 4.4-IV2. It is supported because `kafka-features.sh upgrade --release-version 4.4`
  // is part of every upgrade, and sets all features or none.
  ['metadata.version', [7, 33]],
  // Level 1 allows changes of the voters (KIP-853).
  ['kraft.version', [0, 1]],
  // Level 2 keeps late requests of an earlier transaction out of the next one (KIP-890).
  ['transaction.version', [0, 2]],
  // Level 1 is the consumer group protocol (KIP-848).
  ['group.version', [0, 1]],
  // Level 1 is share groups (KIP-932). Their dead-letter topics (2, KIP-1191) need no level here.
  ['share.version', [0, 2]],
  // Level 1 is streams groups (KIP-1071).
  ['streams.version', [0, 1]],
  // Level 1 is eligible leader replicas (KIP-966), which exist here at any level.
  ['eligible.leader.replicas.version', [0, 1]],
])

/** A controller of 0.8.0 creates no mirror unless all brokers have this. Clients are not told of it. */
const MIRROR_FEATURE = 'ottla.mirror.version'

/** The feature of leaders that report their commits without the replicas of `lastKnownElr`. */
export const COMMIT_REPORTS_FEATURE = 'ottla.commit.reports.version'

export const registeredFeatures: SupportedFeatures = new Map([
  ...supportedFeatures,
  [MIRROR_FEATURE, [0, 1]],
  [COMMIT_REPORTS_FEATURE, [0, 1]],
])

/**
 * Feature levels of a new cluster: none above those of Kafka 4.2, so that its tools can upgrade the
 * cluster to any later release, and none that the former release of Ottla lacks, so that nodes can
 * go back to it.
 */
export const initialFeatureLevels: ReadonlyMap<string, number> = new Map([
  // Level 25 is 4.0-IV3. User interfaces derive the Kafka release from it, and all know this one.
  ['metadata.version', 25],
  ['transaction.version', 2],
  ['group.version', 1],
  ['share.version', 1],
  ['streams.version', 1],
])

/** Returns the features that clients are told of, which are the release's with `ottla.like`. */
export function supportedIn(release: ReleaseFacts | undefined): SupportedFeatures {
  if (release === undefined) return supportedFeatures
  return new Map([...release.feature].map(([name, [lowest, highest]]) => [name, [lowest, highest]]))
}

/**
 * Returns the level that holds for the clients of a release. It is not stored, so the data opens
 * with any other release. A level that somebody has changed holds as far as the release has it.
 */
export function levelIn(release: ReleaseFacts | undefined, feature: string, stored = 0): number {
  if (release === undefined) return stored
  const [, highest, ofNewCluster] = release.feature.get(feature) ?? [0, 0, 0]
  const isChanged = stored !== (initialFeatureLevels.get(feature) ?? 0)
  return isChanged ? Math.min(stored, highest) : ofNewCluster
}

/** Returns all levels above 0 by the rule of `levelIn`. */
export function levelsIn(
  release: ReleaseFacts | undefined,
  stored: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> {
  if (release === undefined) return stored
  const levels = [...release.feature.keys()].map(
    (name) => [name, levelIn(release, name, stored.get(name))] as const,
  )
  return new Map(levels.filter(([, level]) => level > 0))
}

/**
 * Levels that changed the metadata of Kafka. As there, no downgrade goes below one of them, not
 * even an unsafe one.
 */
const lastingLevels: ReadonlyMap<string, readonly number[]> = new Map([
  ['metadata.version', [8, 11, 13, 14, 15, 17, 23, 30, 32, 33]],
  ['kraft.version', [1]],
])

/** Upgrade types of UpdateFeatures (KIP-584, KIP-778). */
const UpgradeType = { upgrade: 1, safeDowngrade: 2, unsafeDowngrade: 3 } as const

export interface FeatureUpdate {
  readonly feature: string
  /** The new level of the feature. Level 0 removes the feature. */
  readonly level: number
  readonly upgradeType: number
}

/** Applies all updates or none. Throws for the first invalid one. */
export function decideUpdateFeatures(
  image: MetadataImage,
  updates: readonly FeatureUpdate[],
  validateOnly: boolean,
  release?: ReleaseFacts,
): Decision<undefined> {
  const names = new Set<string>()
  const records: MetadataRecord[] = []
  for (const update of updates) {
    const { feature: name, level } = update
    if (names.has(name)) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, `${name} appears twice in the request`)
    }
    names.add(name)
    const current = levelIn(release, name, image.features.get(name))
    checkDirection(update, current)
    if (release !== undefined) checkRelease(release, name, level, current)
    checkSupport(image, name, level)
    if (level !== current) records.push({ type: 'FeatureLevelRecord', name, level })
  }
  return { records: validateOnly ? [] : records, response: undefined }
}

function checkDirection({ feature, level, upgradeType }: FeatureUpdate, current: number): void {
  if (upgradeType < UpgradeType.upgrade || upgradeType > UpgradeType.unsafeDowngrade) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, `there is no upgrade type ${upgradeType}`)
  }
  if (upgradeType === UpgradeType.upgrade && level < current) {
    throw refusal(
      feature,
      level,
      `the level is ${current}, and the upgrade type does not allow downgrades`,
    )
  }
  if (upgradeType !== UpgradeType.upgrade && level > current) {
    throw refusal(feature, level, `the level is ${current}, which is lower`)
  }
  const isCrossed = (lasting: number) => level < lasting && lasting <= current
  const lasting = lastingLevels.get(feature)?.findLast(isCrossed)
  if (lasting !== undefined) {
    throw refusal(feature, level, `level ${lasting} changed the metadata, and cannot be undone`)
  }
}

function checkRelease(
  release: ReleaseFacts,
  feature: string,
  level: number,
  current: number,
): void {
  const supported = supportedIn(release).get(feature)
  if (supported === undefined) throw refusal(feature, level, `${release.name} has no such feature`)
  checkRange(feature, level, supported, release.name)
  if (level === current || levelIn(release, feature, level) === level) return
  throw refusal(
    feature,
    level,
    `with ottla.like, that level stands for the default of ${release.name}`,
  )
}

function checkSupport(image: MetadataImage, feature: string, level: number): void {
  const own = supportedFeatures.get(feature)
  if (own === undefined) throw refusal(feature, level, 'there is no such feature')
  checkRange(feature, level, own, 'the controller')
  for (const { brokerId, supportedFeatures: theirs } of image.brokers.values()) {
    checkRange(feature, level, theirs.get(feature) ?? [0, 0], `broker ${brokerId}`)
  }
}

function checkRange(
  feature: string,
  level: number,
  [lowest, highest]: readonly [number, number],
  who: string,
): void {
  if (level >= lowest && level <= highest) return
  throw refusal(feature, level, `${who} supports ${lowest} to ${highest}`)
}

function refusal(feature: string, level: number, reason: string): KafkaError {
  const message = `${feature} cannot be set to ${level}: ${reason}`
  return new KafkaError(ErrorCode.INVALID_UPDATE_VERSION, message)
}
