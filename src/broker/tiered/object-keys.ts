/**
 * Where a partition's objects are:
 *
 *     <cluster id>/<topic id>/<partition>/manifest
 *     <cluster id>/<topic id>/<partition>/<base offset>-<leader epoch>-<unique>.log, .index, .page
 *
 * All but the manifest are written once, under a name that is never used again.
 */
import type { Random } from '../../env/env.ts'
import { type ObjectStore, pagesOf } from '../../env/object-store.ts'

export interface PartitionPlace {
  readonly clusterId: string
  readonly topicId: string
  readonly partition: number
}

export type ObjectSuffix = '.log' | '.index' | '.page'

export interface ObjectName {
  readonly baseOffset: number
  /** The object's id, in the form `<leader epoch>-<unique>`. */
  readonly id: string
}

const OFFSET_DIGITS = 20
export const OBJECT_ID = /^\d{1,10}-[0-9a-f]{16}$/

export function topicPrefix(clusterId: string, topicId: string): string {
  return `${clusterId}/${topicId}/`
}

export function partitionPrefix({ clusterId, topicId, partition }: PartitionPlace): string {
  return `${topicPrefix(clusterId, topicId)}${partition}/`
}

export function manifestKey(place: PartitionPlace): string {
  return `${partitionPrefix(place)}manifest`
}

/** Returns the key prefix of manifests that were set aside. `<leader epoch>-<sequence>` follows. */
export function strayManifestPrefix(place: PartitionPlace): string {
  return `${partitionPrefix(place)}stray-manifest-`
}

/**
 * Returns the leader epoch in the key of a manifest that was set aside, else undefined. Objects up
 * to that epoch stay until that manifest is deleted.
 */
export function strayEpochOf(place: PartitionPlace, key: string): number | undefined {
  const prefix = strayManifestPrefix(place)
  const rest = key.slice(prefix.length)
  return key.startsWith(prefix) && /^\d[\d-]*$/.test(rest) ? Number.parseInt(rest, 10) : undefined
}

export function objectKey(place: PartitionPlace, name: ObjectName, suffix: ObjectSuffix): string {
  const offset = String(name.baseOffset).padStart(OFFSET_DIGITS, '0')
  return `${partitionPrefix(place)}${offset}-${name.id}${suffix}`
}

export function newObjectId(leaderEpoch: number, random: Random): string {
  return `${leaderEpoch}-${random.bytes(8).toString('hex')}`
}

/** Parses a key that `objectKey` has made. Returns undefined for the manifest and any other key. */
export function parseObjectKey(
  place: PartitionPlace,
  key: string,
): (ObjectName & { readonly leaderEpoch: number }) | undefined {
  const name = key.slice(partitionPrefix(place).length)
  const [, offset, id] = /^(\d{20})-(.+)\.(?:log|index|page)$/.exec(name) ?? []
  if (offset === undefined || id === undefined || !OBJECT_ID.test(id)) return undefined
  return { baseOffset: Number(offset), id, leaderEpoch: Number.parseInt(id, 10) }
}

/** Lists the ids of the topics that have objects. */
export async function listTopicIds(store: ObjectStore, clusterId: string): Promise<string[]> {
  const names = await foldersIn(store, `${clusterId}/`)
  return names.filter((name) => /^[A-Za-z0-9_-]{22}$/.test(name))
}

/** Lists the partitions of a topic that have objects, in order. */
export async function listPartitions(
  store: ObjectStore,
  clusterId: string,
  topicId: string,
): Promise<PartitionPlace[]> {
  const names = await foldersIn(store, topicPrefix(clusterId, topicId))
  return names
    .filter((name) => /^(0|[1-9]\d{0,9})$/.test(name))
    .map((name) => ({ clusterId, topicId, partition: Number(name) }))
    .sort((a, b) => a.partition - b.partition)
}

async function foldersIn(store: ObjectStore, prefix: string): Promise<string[]> {
  const names: string[] = []
  for await (const { folders } of pagesOf(store, prefix, true)) {
    for (const folder of folders) names.push(folder.slice(prefix.length, -1))
  }
  return names
}
