/** The manifest of a partition and its pages: docs/formats/manifest-format.md. */

import { isObject } from '../../base/json/json.ts'
import { compareAndSwap, type ObjectStore } from '../../env/object-store.ts'
import { crc32c } from '../../records/crc32c.ts'
import type { IdentifiedEpoch } from '../log/checkpoints/epoch-ids.ts'
import type { RemotePart } from '../log/remote-part.ts'
import { manifestKey, OBJECT_ID, type PartitionPlace } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'

/** The offsets [baseOffset, endOffset): a segment, or a page that lists entries. */
export interface ManifestEntry {
  /** The id that is part of the keys of the entry's objects: `<leader epoch>-<unique>`. */
  readonly id: string
  /** The level in the tree: 0 for a segment. The entries of a page are one level lower. */
  readonly level: number
  readonly baseOffset: number
  readonly endOffset: number
  /** The total size of the entry's batches. */
  readonly sizeBytes: number
  readonly segmentCount: number
  /** The largest timestamp of the entry's records, or -1 if none has one. */
  readonly maxTimestampMs: number
  /** What retention goes by: the largest timestamp, else the time of the last append. */
  readonly newestMs: number
  /** Length of the index object without the producer snapshot; 0 for a page. */
  readonly indexBytes: number
}

/** A manifest's entry of level 0, which describes one segment. */
export type RemoteSegment = ManifestEntry

/** A transaction that was open where a restored log ended. No index object knows of its abort. */
export interface RestoreAbort {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker. */
  readonly lastOffset: number
}

/** What it takes to create the topic again. */
export interface TopicDescription {
  readonly name: string
  readonly partitionCount: number
  readonly replicationFactor: number
  /** The configs that are set on the topic itself, as pairs of key and value. */
  readonly configs: readonly (readonly [string, string])[]
}

export interface Manifest extends PartitionPlace {
  /** Counts the writes, so that no two versions have the same tag. */
  readonly sequence: number
  /** The leader epoch of the writer. A leader with a lower one must not replace the manifest. */
  readonly leaderEpoch: number
  /** End of the writer's metadata log. */
  readonly metadataOffset: number
  /** True while the objects of a deleted topic are being deleted. */
  readonly isDeleted: boolean
  readonly topic: TopicDescription
  readonly logStartOffset: number
  /** The bucket has the offsets [logStartOffset, endOffset). */
  readonly endOffset: number
  /** All that was acknowledged before this time is below `endOffset`. -1 if unknown. */
  readonly completeMs: number
  /** All leader epochs that the writer knew, also those beyond `endOffset`. */
  readonly epochs: readonly IdentifiedEpoch[]
  readonly aborts: readonly RestoreAbort[]
  /** The segments and pages, in order and without gaps. The first may begin below the log start. */
  readonly entries: readonly ManifestEntry[]
}

export interface StoredManifest {
  readonly manifest: Manifest
  readonly etag: string
}

/** The stored manifest that a write replaces. */
export interface ReplacedManifest {
  /** The decoded manifest, or undefined if the object is damaged. */
  readonly manifest: Manifest | undefined
  readonly etag: string
}

const VERSION = 1
const MAX_HEADER_BYTES = 64

/** Returns what a log that continues the manifest must know of the records in the bucket. */
export function remotePartOf({ logStartOffset, endOffset, entries, epochs }: Manifest): RemotePart {
  return {
    startOffset: logStartOffset,
    newestMs: Math.max(0, ...entries.map(({ newestMs }) => newestMs)),
    epochs: epochs.filter(({ startOffset }) => startOffset < endOffset),
  }
}

export function encodeManifest(manifest: Manifest): Buffer {
  return seal('manifest', manifest)
}

export function encodePage(entries: readonly ManifestEntry[]): Buffer {
  return seal('page', { entries })
}

/** Decodes and validates a manifest. Throws `UnreadableObject`. */
export function decodeManifest(place: PartitionPlace, bytes: Buffer): Manifest {
  const key = manifestKey(place)
  const fields = unseal('manifest', key, bytes)
  if (!isManifest(fields)) throw new UnreadableObject(key, 'fields are missing or invalid')
  const { clusterId, topicId, partition, logStartOffset, endOffset, entries } = fields
  if (manifestKey({ clusterId, topicId, partition }) !== key) {
    throw new UnreadableObject(key, 'it belongs to another partition')
  }
  const baseOffset = Math.min(entries[0]?.baseOffset ?? logStartOffset, logStartOffset)
  requireCover(key, entries, baseOffset, endOffset)
  return fields
}

/** Returns the entries of `page`. Throws `UnreadableObject`. */
export function decodePage(
  key: string,
  bytes: Buffer,
  page: ManifestEntry,
): readonly ManifestEntry[] {
  const fields = unseal('page', key, bytes)
  const entries = isObject(fields) ? fields['entries'] : undefined
  if (!isListOf(entries, isEntry) || entries.some(({ level }) => level !== page.level - 1)) {
    throw new UnreadableObject(key, 'fields are missing or invalid')
  }
  requireCover(key, entries, page.baseOffset, page.endOffset)
  return entries
}

/** Reads a partition's manifest, if any. Rejects with `ObjectStoreError` or `UnreadableObject`. */
export async function readManifest(
  store: ObjectStore,
  place: PartitionPlace,
): Promise<StoredManifest | undefined> {
  const stored = await store.read(manifestKey(place))
  return stored && { manifest: decodeManifest(place, stored.body), etag: stored.etag }
}

/** Replaces `previous`, or creates the manifest. Rejects with `ObjectStoreError`. */
export async function writeManifest(
  store: ObjectStore,
  next: Omit<Manifest, 'sequence'>,
  previous: ReplacedManifest | undefined,
): Promise<StoredManifest> {
  const manifest = { ...next, sequence: (previous?.manifest?.sequence ?? 0) + 1 }
  const body = encodeManifest(manifest)
  return { manifest, etag: await compareAndSwap(store, manifestKey(next), body, previous?.etag) }
}

function requireCover(
  key: string,
  entries: readonly ManifestEntry[],
  from: number,
  to: number,
): void {
  let offset = from
  for (const { baseOffset, endOffset } of entries) {
    if (baseOffset !== offset || endOffset <= baseOffset) break
    offset = endOffset
  }
  const isCovered = offset === to && (entries.at(-1)?.endOffset ?? to) === to
  if (!isCovered) throw new UnreadableObject(key, `it lists nothing at offset ${offset}`)
}

function checksumOf(body: Buffer): string {
  return crc32c(body, 0, body.length).toString(16).padStart(8, '0')
}

function seal(kind: string, fields: object): Buffer {
  const body = Buffer.from(`${JSON.stringify(fields)}\n`)
  return Buffer.concat([Buffer.from(`ottla-${kind} ${VERSION} ${checksumOf(body)}\n`), body])
}

function unseal(kind: string, key: string, bytes: Buffer): unknown {
  const start = bytes.toString('latin1', 0, MAX_HEADER_BYTES)
  const [header, found, version, checksum] = /^ottla-(\w+) (\d+) (.*)\n/.exec(start) ?? []
  if (header === undefined || found !== kind) throw new UnreadableObject(key, `it is no ${kind}`)
  if (Number(version) > VERSION) throw new UnreadableObject(key, { version: Number(version) })
  const body = bytes.subarray(header.length)
  if (version !== String(VERSION) || checksum !== checksumOf(body)) {
    throw new UnreadableObject(key, 'its checksum is wrong')
  }
  try {
    return JSON.parse(body.toString())
  } catch {
    throw new UnreadableObject(key, 'it is not JSON')
  }
}

type Fields = Readonly<Record<string, unknown>>

function hasNumbers(value: unknown, names: readonly string[]): value is Fields {
  return isObject(value) && names.every((name) => Number.isFinite(value[name]))
}

function isListOf<Item>(value: unknown, is: (item: unknown) => item is Item): value is Item[] {
  return Array.isArray(value) && value.every(is)
}

function isText(value: unknown): value is string {
  return typeof value === 'string'
}

const ENTRY_NUMBERS = [
  ...['level', 'baseOffset', 'endOffset', 'sizeBytes', 'segmentCount'],
  ...['maxTimestampMs', 'newestMs', 'indexBytes'],
]

function isEntry(value: unknown): value is ManifestEntry {
  return hasNumbers(value, ENTRY_NUMBERS) && isText(value['id']) && OBJECT_ID.test(value['id'])
}

function isEpochStart(value: unknown): value is IdentifiedEpoch {
  return hasNumbers(value, ['epoch', 'startOffset'])
}

function isAbort(value: unknown): value is RestoreAbort {
  return hasNumbers(value, ['producerId', 'firstOffset', 'lastOffset'])
}

function isTopic(value: unknown): value is TopicDescription {
  const isPair = (pair: unknown): pair is string[] => isListOf(pair, isText) && pair.length === 2
  return (
    hasNumbers(value, ['partitionCount', 'replicationFactor']) &&
    isText(value['name']) &&
    isListOf(value['configs'], isPair)
  )
}

const MANIFEST_NUMBERS = [
  ...['partition', 'sequence', 'leaderEpoch', 'metadataOffset'],
  ...['logStartOffset', 'endOffset', 'completeMs'],
]

function isManifest(value: unknown): value is Manifest {
  return (
    hasNumbers(value, MANIFEST_NUMBERS) &&
    isText(value['clusterId']) &&
    isText(value['topicId']) &&
    typeof value['isDeleted'] === 'boolean' &&
    isTopic(value['topic']) &&
    isListOf(value['epochs'], isEpochStart) &&
    isListOf(value['aborts'], isAbort) &&
    isListOf(value['entries'], isEntry)
  )
}
