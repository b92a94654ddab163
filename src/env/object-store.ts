/**
 * A bucket, or a folder that stands for one. Keys are relative to the prefix in its URL, and have
 * `/` between their parts. Reads and listings see every write that has completed.
 *
 * All calls reject with `ObjectStoreError`. A write that has failed may still have taken effect, or
 * may do so later.
 */
export interface ObjectStore {
  /** The store's URL, for messages. It contains no secret. */
  readonly url: string
  /** The versions that the bucket keeps of its objects. A folder has none. */
  readonly versions?: ObjectVersions
  /** Reads a whole object into memory. Resolves to undefined if there is no such object. */
  read(key: string): Promise<StoredObject | undefined>
  /**
   * Resolves to undefined if there is no such object, and to fewer than `length` bytes only at the
   * end of the object. With a `target` of at least that length, the result is a view of its start.
   * A call that has rejected may still write to `target`, which must not be reused then.
   */
  readRange(
    key: string,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined>
  /** Replaces an object atomically and durably. Resolves to its new tag. */
  write(key: string, body: Buffer, condition?: WriteCondition): Promise<string>
  /**
   * Like `write`, for an object of any size, of which only a few MiB are in memory at a time.
   * Rejects with the error of `source` if that fails.
   */
  upload(key: string, source: ObjectSource): Promise<void>
  /** Lists a page of the objects whose keys start with `prefix`, ordered by key. */
  list(prefix: string, options?: ListOptions): Promise<ObjectPage>
  /** Deletes objects. Keys that do not exist are ignored. */
  delete(keys: readonly string[]): Promise<void>
  /** Closes the store. Calls in progress and later calls fail. */
  close(): void
}

export interface StoredObject {
  readonly body: Buffer
  /** A version tag that changes whenever the content does. */
  readonly etag: string
}

/** The object must not exist, or must have this tag. */
export type WriteCondition = { readonly ifAbsent: true } | { readonly ifMatch: string }

export interface ObjectSource {
  readonly sizeBytes: number
  /** The object's S3 tags. A store in a folder ignores them. */
  readonly tags?: ReadonlyMap<string, string> | undefined
  /**
   * Resolves to exactly these bytes, which must not change afterwards. It is called once for each
   * part of the object, in order, and never before the previous call has resolved.
   */
  read(position: number, length: number): Promise<Buffer>
}

export interface ListOptions {
  /** The `next` token of the previous page. */
  readonly page?: string | undefined
  /** Leaves out the keys with a `/` after the prefix, and lists their `folders` instead. */
  readonly isShallow?: boolean
}

export interface ObjectPage {
  readonly objects: readonly ListedObject[]
  /** The keys that `isShallow` leaves out, each cut after its first `/` behind the prefix. */
  readonly folders: readonly string[]
  /** The token for the next page, or undefined on the last page. */
  readonly next: string | undefined
}

export interface ListedObject {
  readonly key: string
  readonly sizeBytes: number
  /** The time of the last write, by the store's clock. */
  readonly modifiedMs: number
}

/** The calls are like those of `ObjectStore`, for one version or for all. */
export interface ObjectVersions {
  read(key: string, versionId: string): Promise<StoredObject | undefined>
  readRange(
    key: string,
    versionId: string,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined>
  /** Lists a page, ordered by key, and each key's versions from the newest to the oldest. */
  list(prefix: string, isShallow: boolean, after?: VersionMarker): Promise<VersionPage>
}

/** A place in a listing of versions. Without `versionId`, it is behind all versions of the key. */
export interface VersionMarker {
  readonly key: string
  readonly versionId?: string | undefined
}

export interface VersionPage {
  readonly versions: readonly ListedVersion[]
  /** The delete markers. Only their times tell their order among `versions`. */
  readonly deletions: readonly ListedVersion[]
  /** Also those in which all objects are deleted. */
  readonly folders: readonly string[]
  readonly next: VersionMarker | undefined
}

export interface ListedVersion extends ListedObject {
  /** It is `null`, as a text, for what was written while versioning was off. */
  readonly versionId: string
  readonly isLatest: boolean
}

/**
 * - `condition`: the condition of a write does not hold. After a retry within the store, that may
 *   be the result of the write itself.
 * - `unavailable`: may pass by itself.
 * - `settings`: needs the operator, such as an unknown bucket or wrong credentials.
 */
export type ObjectStoreFailure = 'condition' | 'unavailable' | 'settings'

/**
 * What a failure is about, if that is not the bucket: the `access key` that the store refuses, the
 * `source` that gives no credentials, or `kms`.
 */
export type ObjectStoreSubject = 'access key' | 'source' | 'kms'

/** A failed call to a store. The message is written for operators, and contains no secret. */
export class ObjectStoreError extends Error {
  override readonly name = 'ObjectStoreError'
  readonly failure: ObjectStoreFailure
  readonly subject: ObjectStoreSubject | undefined

  constructor(
    failure: ObjectStoreFailure,
    message: string,
    options?: ErrorOptions & { readonly subject?: ObjectStoreSubject | undefined },
  ) {
    super(message, options)
    this.failure = failure
    this.subject = options?.subject
  }
}

export function isConflict(error: unknown): boolean {
  return error instanceof ObjectStoreError && error.failure === 'condition'
}

export const CANNED_ACLS = [
  'private',
  'public-read',
  'public-read-write',
  'authenticated-read',
  'aws-exec-read',
  'bucket-owner-read',
  'bucket-owner-full-control',
] as const
export const ENCRYPTIONS = ['AES256', 'aws:kms'] as const

export interface ObjectStoreSettings {
  /** `s3://BUCKET/PREFIX` or `file:PATH`. */
  readonly url: string
  /** The URL of an S3-compatible service other than Amazon's. */
  readonly endpoint?: string | undefined
  readonly region?: string | undefined
  /** Whether the bucket is named in the path, not in the host. Default: if there is an endpoint. */
  readonly isPathStyle?: boolean | undefined
  /** The access key. By default, the AWS SDK looks for one, and again when it is refused. */
  readonly credentials?: { readonly accessKeyId: string; readonly secretAccessKey: string }
  /** The ACL, encryption and KMS key apply to each new object. They default to the bucket's. */
  readonly acl?: (typeof CANNED_ACLS)[number] | undefined
  readonly encryption?: (typeof ENCRYPTIONS)[number] | undefined
  readonly kmsKeyId?: string | undefined
  /** An SSE-C key, used instead of `encryption`: 32 bytes in base64, sent with each request. */
  readonly customerKey?: string | undefined
  /** Returns why an IP address must not be dialled. It is asked for each connection. */
  readonly refuseAddress?: ((host: string, address: string) => string | undefined) | undefined
}

/** Opens a store without contacting it. Rejects with `ObjectStoreError` for invalid settings. */
export type OpenObjectStore = (settings: ObjectStoreSettings) => Promise<ObjectStore>

/**
 * Replaces the version with the tag `etag`, or without one creates the object. Resolves to the new
 * tag. After a failure it reads the object, since only the response may have been lost, or the
 * store may have refused a condition that holds.
 */
export async function compareAndSwap(
  store: ObjectStore,
  key: string,
  body: Buffer,
  etag: string | undefined,
): Promise<string> {
  try {
    return await store.write(key, body, etag === undefined ? { ifAbsent: true } : { ifMatch: etag })
  } catch (error) {
    const [read] = await Promise.allSettled([store.read(key)])
    if (read.status === 'rejected') throw error
    if (read.value?.body.equals(body)) return read.value.etag
    if (!isConflict(error) || read.value?.etag !== etag) throw error
    throw new ObjectStoreError(
      'settings',
      `${store.url} refuses to write ${key} although its condition (${etag === undefined ? 'If-None-Match' : 'If-Match'}) holds. Use a store that has conditional writes`,
    )
  }
}

export async function* pagesOf(
  store: ObjectStore,
  prefix: string,
  isShallow = false,
): AsyncGenerator<ObjectPage> {
  let page: string | undefined
  do {
    const listed = await store.list(prefix, { page, isShallow })
    yield listed
    page = listed.next
  } while (page !== undefined)
}

/** Resolves to all pages of a listing, joined. */
export async function listAll(
  store: ObjectStore,
  prefix: string,
  isShallow = false,
): Promise<Pick<ObjectPage, 'objects' | 'folders'>> {
  const pages = await Array.fromAsync(pagesOf(store, prefix, isShallow))
  return {
    objects: pages.flatMap(({ objects }) => objects),
    folders: pages.flatMap(({ folders }) => folders),
  }
}
