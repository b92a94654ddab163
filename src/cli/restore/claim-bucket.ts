/** This file has all changes that a restore makes in the bucket. None of them deletes anything. */
import { type MetadataRecord, randomUuid } from '#protocol'
import { sideBySide } from '../../base/side-by-side.ts'
import { brokerContent, type Ends } from '../../broker/backup/broker-part.ts'
import { addDigest, type Content, encodeContent } from '../../broker/backup/format.ts'
import { BackupKeys } from '../../broker/backup/keys.ts'
import { metadataContent } from '../../broker/backup/metadata-part.ts'
import { requireOwn, setAside } from '../../broker/tiered/foreign-objects.ts'
import { type TopicDescription, writeManifest } from '../../broker/tiered/manifest.ts'
import { strayManifestPrefix } from '../../broker/tiered/object-keys.ts'
import {
  decodeOwner,
  encodeOwner,
  firstOffsetOf,
  type Owner,
  ownerKey,
} from '../../broker/tiered/owner.ts'
import { requireConditions } from '../../broker/tiered/probe.ts'
import { compareAndSwap, isConflict, type ObjectStore } from '../../env/object-store.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { newOrigin } from '../new-directory.ts'
import type { Damage } from './damage.ts'
import { endOffsetOf, type Plan } from './plan.ts'
import { RestoreError } from './restore-error.ts'
import { AT_ONCE, type RestoreOptions } from './restore-options.ts'

export interface FormerOwner {
  readonly etag: string | undefined
  readonly generation: number
}

export interface NewOwner extends Owner {
  readonly origin: string
}

export async function readOwner(
  store: ObjectStore,
  clusterId: string,
  damage: Damage,
): Promise<FormerOwner> {
  const key = ownerKey(clusterId)
  const stored = await store.read(key)
  const decode = async () => stored && decodeOwner(key, stored.body)
  const owner = await damage.unless('nothing is lacking without it', decode)
  return { etag: stored?.etag, generation: owner?.generation ?? 0 }
}

export function nextOwner({ env }: RestoreOptions, plan: Plan, former: FormerOwner): NewOwner {
  const generation = Math.max(former.generation, plan.lastGeneration) + 1
  return { generation, origin: newOrigin(env.random), sinceMs: env.clock.now() }
}

/** Writes the new owner to the bucket. Afterwards the old cluster begins no change there. */
export async function claimBucket(
  { store, env }: RestoreOptions,
  clusterId: string,
  { etag }: FormerOwner,
  owner: NewOwner,
): Promise<void> {
  const key = ownerKey(clusterId)
  const stored = await store.read(key)
  if (stored !== undefined) requireOwn(store, key, 'owner', stored.body)
  await requireConditions(store, `${clusterId}/probe-restore`, randomUuid(env.random))
  try {
    await compareAndSwap(store, key, encodeOwner(owner), etag)
  } catch (error) {
    if (!isConflict(error)) throw error
    await requireOwner(store, clusterId, owner)
  }
}

export async function requireOwner(
  store: ObjectStore,
  clusterId: string,
  owner: Owner,
): Promise<void> {
  const stored = await store.read(ownerKey(clusterId))
  if (stored?.body.equals(encodeOwner(owner))) return
  throw new RestoreError(`another restore of the cluster ${clusterId} has taken over ${store.url}`)
}

/**
 * Rewrites the manifests for the new generation, so that changes which the old cluster has begun
 * fail. Resolves to false if such a change came first, which makes the plan outdated.
 */
export async function replaceManifests(
  { store, onProgress }: RestoreOptions,
  { topics }: Plan,
  { generation }: Owner,
): Promise<boolean> {
  const all = topics.flatMap((topic) =>
    topic.partitions.flatMap(({ tiered, found }) => (tiered ? { topic, tiered, found } : [])),
  )
  const metadataOffset = firstOffsetOf(generation)
  let done = 0
  let isCurrent = true
  await sideBySide(all, AT_ONCE, async ({ topic, tiered: { manifest }, found }) => {
    const previous = found?.etag === undefined ? undefined : { manifest, etag: found.etag }
    // A copy of the old manifest keeps the new cluster from deleting its objects as orphans.
    if (found?.setAside !== undefined) {
      await setAside(store, `${strayManifestPrefix(found)}${found.lastEpoch}`, found.setAside)
    }
    try {
      await writeManifest(store, { ...manifest, metadataOffset, topic: described(topic) }, previous)
    } catch (error) {
      if (!isConflict(error)) throw error
      isCurrent = false
    }
    onProgress('partitions taken over', ++done, all.length)
  })
  return isCurrent
}

/**
 * Writes the first backup of the new generation. Otherwise a later restore would apply the old
 * generation's group offsets to records that were written since.
 */
export async function writeBackup(
  { store, env, layout, onProgress }: RestoreOptions,
  { clusterId, topics, backup }: Plan,
  { generation }: Owner,
  records: readonly MetadataRecord[],
): Promise<void> {
  const keys = new BackupKeys(clusterId, generation)
  const metadataOffset = firstOffsetOf(generation)
  const budget = new TimeBudget(env.clock)
  const write = async (key: string, content: Content, atMs = backup.writtenMs) => {
    const stored = await addDigest(content, atMs ?? env.clock.now(), budget)
    await store.write(key, await encodeContent(stored, budget))
  }
  const lacking: Ends = new Map()
  const logs: (() => Promise<void>)[] = []
  for (const planned of topics) {
    const topic = { metadataOffset, ...described(planned) }
    for (const partition of planned.partitions) {
      const { index, leaderEpoch: epoch, copied, knownEnd } = partition
      if (copied !== undefined) {
        const content = { epoch, offset: copied.count, topic, batches: copied.batches }
        logs.push(() => write(keys.log(planned.topicId, index), content, copied.atMs))
      } else if (knownEnd !== undefined && knownEnd.offset >= endOffsetOf(partition)) {
        lacking.getOrInsertComputed(planned.topicId, () => []).push([index, knownEnd.offset])
      }
    }
  }
  let done = 0
  await sideBySide(logs, AT_ONCE, async (writeLog) => {
    await writeLog()
    onProgress('objects of the new backup written', ++done, logs.length)
  })
  // The broker replaces this object when it starts. Until then, a repeated restore reads it.
  const ofBroker = await brokerContent(0, backup.settings, lacking, budget)
  await write(keys.broker(layout.brokerIds[0] ?? 0), ofBroker)
  await write(keys.metadata, await metadataContent(records, metadataOffset, backup.mirrors, budget))
}

function described(topic: TopicDescription): TopicDescription {
  const { name, partitionCount, replicationFactor, configs } = topic
  return { name, partitionCount, replicationFactor, configs }
}
