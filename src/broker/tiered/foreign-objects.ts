/**
 * Tells Ottla's objects from those that someone else has put among them. A name alone is no proof:
 * an object must also begin as its format says.
 */
import { sideBySide } from '../../base/side-by-side.ts'
import { compareAndSwap, type ObjectStore, ObjectStoreError } from '../../env/object-store.ts'
import { baseOffsetOf, HEADER_BYTES, magicOf } from '../../records/batch.ts'
import { manifestKey, type PartitionPlace, parseObjectKey, strayEpochOf } from './object-keys.ts'

const BEGINNINGS = {
  owner: '{"version":1,"generation":',
  lease: '{"version":1,"lease":',
  backup: 'OTBK\0\x01',
  manifest: 'ottla-manifest ',
  page: 'ottla-page ',
  index: 'OTIX\0\x01',
} as const

type Kind = keyof typeof BEGINNINGS

const READS_AT_ONCE = 16
/** The offsets of a segment are within this of its base offset, as in Kafka. */
const MAX_OFFSET_DELTA = 2 ** 31

export class ForeignObject extends ObjectStoreError {
  constructor({ url }: ObjectStore, key: string) {
    super(
      'settings',
      `${key} in ${url} was not written by Ottla, which needs that name. Move it away, or choose another ottla.remote.storage.url`,
    )
  }
}

/**
 * Reports whether the bytes begin like an object of this kind, or like what damage leaves of one: a
 * part of its beginning, only zeros, or one byte that differs.
 */
export function beginsAs(kind: Kind, bytes: Buffer): boolean {
  const beginning = Buffer.from(BEGINNINGS[kind])
  return (
    beginning.filter((byte, at) => byte !== bytes[at]).length <= 1 ||
    beginning.subarray(0, bytes.length).equals(bytes) ||
    bytes.every((byte) => byte === 0)
  )
}

/** Throws `ForeignObject` unless an unreadable object is Ottla's, and so may be replaced. */
export function requireOwn(store: ObjectStore, key: string, kind: Kind, body: Buffer): void {
  if (!beginsAs(kind, body)) throw new ForeignObject(store, key)
}

/** Reads the first bytes of the objects, and returns the keys of those that `isOwn` accepts. */
export async function ownAmong(
  store: ObjectStore,
  keys: readonly string[],
  isOwn: (first: Buffer, key: string) => boolean,
): Promise<string[]> {
  const own = new Set<string>()
  await sideBySide(keys, READS_AT_ONCE, async (key) => {
    const first = await store.readRange(key, 0, HEADER_BYTES)
    if (first !== undefined && isOwn(first, key)) own.add(key)
  })
  return keys.filter((key) => own.has(key))
}

/** Returns those of the keys that are objects of the partition, by their names and first bytes. */
export function ownOfPartition(
  store: ObjectStore,
  place: PartitionPlace,
  keys: readonly string[],
): Promise<string[]> {
  const hasOwnName = (key: string) =>
    key === manifestKey(place) ||
    (parseObjectKey(place, key) ?? strayEpochOf(place, key)) !== undefined
  return ownAmong(store, keys.filter(hasOwnName), (first, key) => {
    const name = parseObjectKey(place, key)
    if (name === undefined) return beginsAs('manifest', first) || String(first) === 'missing\n'
    if (!key.endsWith('.log')) return beginsAs(key.endsWith('.page') ? 'page' : 'index', first)
    // A segment may have no batches.
    if (first.length < HEADER_BYTES) return first.length === 0
    const delta = baseOffsetOf(first, 0) - name.baseOffset
    return magicOf(first, 0) === 2 && Math.abs(delta) < MAX_OFFSET_DELTA
  })
}

/** Keeps a copy under `key`, or under a longer key if another object has that. Returns the key. */
export async function setAside(store: ObjectStore, key: string, body: Buffer): Promise<string> {
  const found = await store.read(key)
  if (found === undefined) await compareAndSwap(store, key, body, undefined)
  else if (!found.body.equals(body)) return setAside(store, `${key}-1`, body)
  return key
}
