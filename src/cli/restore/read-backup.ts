import { keyOfPartition } from '../../base/partition-key.ts'
import { sideBySide } from '../../base/side-by-side.ts'
import { endsIn, isKeepingKey } from '../../broker/backup/broker-part.ts'
import { decodeContent, type Pairs, type StoredContent } from '../../broker/backup/format.ts'
import { BackupKeys, backupsFolder } from '../../broker/backup/keys.ts'
import { emptyImage, type MetadataImage } from '../../broker/metadata/metadata-image.ts'
import { MetadataStore } from '../../broker/metadata/metadata-store.ts'
import { MetadataLogError } from '../../broker/quorum/metadata-log-error.ts'
import { metadataBatches } from '../../broker/quorum/record-batches.ts'
import { type ObjectStore, pagesOf } from '../../env/object-store.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { Damage } from './damage.ts'
import { RestoreError } from './restore-error.ts'
import { AT_ONCE, type RestoreOptions } from './restore-options.ts'

export interface BackedUpLog {
  readonly topicId: string
  readonly partition: number
  readonly content: StoredContent
}

/** The high watermark that a partition had at some time. */
export interface KnownEnd {
  readonly offset: number
  readonly atMs: number
}

export interface Backup {
  /** The highest generation that has objects, even if its restore was not finished. */
  readonly lastGeneration: number
  /** The cluster's metadata, which is empty if the backup has none that is usable. */
  readonly image: MetadataImage
  /** When the latest object of the backup was written. */
  readonly writtenMs: number | undefined
  readonly settings: Pairs
  /** The names of the mirrors that were copying. */
  readonly mirrors: readonly string[]
  /** These two maps are keyed by `keyOfPartition`. */
  readonly ends: ReadonlyMap<string, KnownEnd>
  readonly logs: ReadonlyMap<string, BackedUpLog>
}

const WITHOUT_METADATA =
  'users, ACLs, quotas, and the topics that have nothing else in the bucket are lacking'

const WITHOUT_BROKER =
  "it is unknown how far that broker's partitions had come, and maybe its default retention"

/** Reads the backup of the last generation that has one. */
export async function readBackup(
  options: RestoreOptions,
  clusterId: string,
  damage: Damage,
): Promise<Backup> {
  const { store, env, onProgress } = options
  const listed = await keysBelow(store, backupsFolder(clusterId))
  const generations = generationsIn(listed)
  const all = generations.map((each) => new BackupKeys(clusterId, each))
  let keys = all[0] ?? new BackupKeys(clusterId, 0)
  for (const each of all) if (await wasInUse(options, each, listed)) keys = each
  if (!listed.includes(keys.metadata)) damage.add(`${keys.metadata} is missing`, WITHOUT_METADATA)
  // The brokers' settings are required: with default retention, the cluster could delete records.
  if (!listed.some((key) => key.startsWith(keys.brokers))) {
    damage.add(`${keys.brokers}ID is missing for every broker`, WITHOUT_BROKER)
  }
  const own = listed.filter((key) => consequenceOf(keys, key) !== undefined)
  const contents = new Map<string, StoredContent>()
  let done = 0
  await sideBySide(own, AT_ONCE, async (key) => {
    const object = await store.read(key)
    const decode = async () => object && decodeContent(key, object.body, new TimeBudget(env.clock))
    const content = await damage.unless(consequenceOf(keys, key) ?? '', decode)
    if (content !== undefined) contents.set(key, content)
    onProgress('objects of the backup read', ++done, own.length)
  })
  const inOrder = [...contents].sort(([, one], [, other]) => one.writtenMs - other.writtenMs)
  const brokers = inOrder.flatMap(([key, content]) => (key.startsWith(keys.brokers) ? content : []))
  const logs = new Map<string, BackedUpLog>()
  for (const [key, content] of inOrder) {
    const place = keys.partitionOf(key)
    if (place) logs.set(keyOfPartition(place.topicId, place.partition), { content, ...place })
  }
  return {
    lastGeneration: generations.at(-1) ?? 0,
    image: imageOf(clusterId, keys.metadata, contents.get(keys.metadata)),
    writtenMs: inOrder.at(-1)?.[1].writtenMs,
    settings: (brokers.at(-1)?.settings ?? []).filter(([key]) => isKeepingKey(key)),
    mirrors: contents.get(keys.metadata)?.mirrors ?? [],
    ends: endsOf(brokers),
    logs,
  }
}

/**
 * Reports whether a generation was complete. It was if it has metadata, which a restore writes
 * last, or if a broker's object has an epoch, which only a running broker writes.
 */
async function wasInUse(
  { store, env }: RestoreOptions,
  keys: BackupKeys,
  listed: readonly string[],
): Promise<boolean> {
  if (listed.includes(keys.metadata)) return true
  for (const key of listed.filter((each) => each.startsWith(keys.brokers))) {
    const object = await store.read(key)
    const decode = async () => object && decodeContent(key, object.body, new TimeBudget(env.clock))
    if (((await new Damage().unless('', decode))?.epoch ?? 0) > 0) return true
  }
  return false
}

async function keysBelow(store: ObjectStore, prefix: string): Promise<string[]> {
  const keys: string[] = []
  for await (const { objects } of pagesOf(store, prefix)) {
    for (const { key } of objects) keys.push(key)
  }
  return keys
}

/** Returns the generations that these keys belong to, in ascending order. */
function generationsIn(keys: readonly string[]): number[] {
  const names = new Set(keys.flatMap((key) => /\/backup\/(\d{1,5})\//.exec(key)?.[1] ?? []))
  return [...names].map(Number).sort((one, other) => one - other)
}

/** Says what a restore lacks without this object, or undefined if it is not part of the backup. */
function consequenceOf(keys: BackupKeys, key: string): string | undefined {
  if (key === keys.metadata) return WITHOUT_METADATA
  if (keys.partitionOf(key) !== undefined) {
    return 'the group offsets, schemas or definitions in it are lacking'
  }
  if (!key.startsWith(keys.brokers) || !/\/\d+$/.test(key)) return undefined
  return WITHOUT_BROKER
}

function imageOf(clusterId: string, key: string, content?: StoredContent): MetadataImage {
  if (content === undefined) return emptyImage(clusterId)
  const store = new MetadataStore(clusterId)
  try {
    const batches = content.batches.flatMap((bytes) => [...metadataBatches(bytes, key)])
    const records = batches.flatMap((batch) => batch.records())
    store.load(records, content.offset)
  } catch (error) {
    // The checksum is right, so the records are those of a later release.
    throw error instanceof MetadataLogError ? new RestoreError(error.message) : error
  }
  return store.current
}

/** Returns each partition's highest known end. `brokers` are in the order of their writing. */
function endsOf(brokers: readonly StoredContent[]): Map<string, KnownEnd> {
  const ends = new Map<string, KnownEnd>()
  for (const content of brokers) {
    for (const [topicId, ofTopic] of endsIn(content)) {
      for (const [partition, offset] of ofTopic) {
        const key = keyOfPartition(topicId, partition)
        // The highest offset wins, since a replaced leader may have reported an older one later.
        if (offset >= (ends.get(key)?.offset ?? 0))
          ends.set(key, { offset, atMs: content.writtenMs })
      }
    }
  }
  return ends
}
