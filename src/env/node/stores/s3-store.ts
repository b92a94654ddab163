import { Readable } from 'node:stream'
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  DeleteObjectsCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  type ObjectVersion,
  PutObjectCommand,
  type PutObjectRequest,
  UploadPartCommand,
} from '@aws-sdk/client-s3'
import { inChunks } from '../../../base/in-chunks.ts'
import {
  isConflict,
  type ListedVersion,
  type ListOptions,
  type ObjectPage,
  type ObjectSource,
  type ObjectStore,
  ObjectStoreError,
  type ObjectStoreSettings,
  type ObjectVersions,
  type StoredObject,
  type VersionMarker,
  type VersionPage,
  type WriteCondition,
} from '../../object-store.ts'
import { digestOf } from './digest.ts'
import { S3Calls, type S3Timeouts } from './s3-calls.ts'
import { answerOf, refusesCredentials } from './s3-errors.ts'

const MIB = 1024 * 1024
const PART_BYTES = 8 * MIB
const MAX_PARTS = 10_000
const PARTS_AT_ONCE = 2
const MAX_KEYS = 1_000
/** The largest object that `read` accepts. All objects that are read whole are far smaller. */
const MAX_WHOLE_BYTES = 1024 * MIB

/** A bucket of Amazon S3, or of a store with its API. */
export class S3Store implements ObjectStore {
  readonly url: string
  readonly versions: ObjectVersions = {
    read: (key, versionId) => this.#get(key, versionId, undefined, MAX_WHOLE_BYTES),
    readRange: (...range) => this.#getRange(...range),
    list: (...page) => this.#listVersions(...page),
  }
  readonly #bucket: string
  readonly #prefix: string
  readonly #calls: S3Calls
  readonly #customerKey: Pick<PutObjectRequest, 'SSECustomerAlgorithm' | 'SSECustomerKey'>
  readonly #ofNewObjects: Pick<PutObjectRequest, 'ACL' | 'ServerSideEncryption' | 'SSEKMSKeyId'>
  #deletesMany = true
  /**
   * Whether ETags must be sent without quotes, as `If-Match` of Ceph and DigitalOcean Spaces needs.
   * Undefined until a write with `If-Match` has succeeded.
   */
  #wantsBareTags: boolean | undefined

  constructor(
    settings: ObjectStoreSettings,
    { bucket, prefix }: { readonly bucket: string; readonly prefix: string },
    timeouts?: S3Timeouts,
  ) {
    this.url = settings.url
    this.#bucket = bucket
    this.#prefix = prefix
    this.#calls = new S3Calls(settings, bucket, timeouts)
    const { acl, encryption, kmsKeyId, customerKey: SSECustomerKey } = settings
    this.#customerKey = SSECustomerKey ? { SSECustomerAlgorithm: 'AES256', SSECustomerKey } : {}
    const ServerSideEncryption = SSECustomerKey ? undefined : encryption
    this.#ofNewObjects = { ACL: acl, ServerSideEncryption, SSEKMSKeyId: kmsKeyId }
  }

  read(key: string): Promise<StoredObject | undefined> {
    return this.#get(key, undefined, undefined, MAX_WHOLE_BYTES)
  }

  readRange(
    key: string,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined> {
    return this.#getRange(key, undefined, position, length, target)
  }

  async write(key: string, body: Buffer, condition?: WriteCondition): Promise<string> {
    if (condition === undefined) return this.#put(key, body)
    if ('ifAbsent' in condition) return this.#put(key, body, { IfNoneMatch: '*' })
    const { ifMatch } = condition
    const put = async (isBare: boolean) => {
      const IfMatch = isBare ? ifMatch.replaceAll('"', '') : ifMatch
      const etag = await this.#put(key, body, { IfMatch })
      this.#wantsBareTags = isBare
      return etag
    }
    if (this.#wantsBareTags !== undefined) return put(this.#wantsBareTags)
    try {
      return await put(false)
    } catch (error) {
      // Before a retry with an unquoted ETag, a read checks that the ETag matches, since some
      // stores may ignore an unquoted `If-Match`.
      if (!isConflict(error) || (await this.read(key))?.etag !== ifMatch) throw error
      return put(true)
    }
  }

  async upload(key: string, source: ObjectSource): Promise<void> {
    if (source.sizeBytes <= PART_BYTES) {
      await this.#put(key, await source.read(0, source.sizeBytes), undefined, source.tags)
      return
    }
    const call = { action: `write ${key}` }
    const { UploadId } = await this.#calls.run(call, (client, options) =>
      client.send(new CreateMultipartUploadCommand(this.#newObject(key, source.tags)), options),
    )
    const upload = { ...this.#placeOf(key), UploadId }
    const parts: Promise<CompletedPart>[] = []
    try {
      await this.#sendParts(upload, key, source, parts)
      const MultipartUpload = { Parts: await Promise.all(parts) }
      const complete = new CompleteMultipartUploadCommand({ ...upload, MultipartUpload })
      await this.#calls.run({ ...call, sizeBytes: source.sizeBytes / 10 }, (client, options) =>
        client.send(complete, options),
      )
    } catch (error) {
      // Parts cost money until the upload is aborted, and a part in flight would survive the abort.
      // The abort is not awaited, since the store may hang.
      const abort = () =>
        this.#calls.run(call, (client, options) =>
          client.send(new AbortMultipartUploadCommand(upload), options),
        )
      void Promise.allSettled([Promise.allSettled(parts).then(abort)])
      throw error
    }
  }

  async list(prefix: string, { page, isShallow }: ListOptions = {}): Promise<ObjectPage> {
    const command = new ListObjectsV2Command({
      Bucket: this.#bucket,
      Prefix: this.#prefix + prefix,
      ContinuationToken: page,
      Delimiter: isShallow === true ? '/' : undefined,
    })
    const listed = await this.#calls.run({ action: 'list the objects' }, (client, options) =>
      client.send(command, options),
    )
    const { Contents = [], CommonPrefixes = [], IsTruncated, NextContinuationToken } = listed
    if (IsTruncated === undefined || (IsTruncated && !NextContinuationToken)) {
      throw new ObjectStoreError('settings', `${this.url} does not list its objects as S3 does`)
    }
    const keyOf = (name = '') => name.slice(this.#prefix.length)
    return {
      // Skip the empty objects that consoles and some stores keep for folders.
      objects: Contents.filter(({ Key }) => !Key?.endsWith('/')).map((object) => ({
        key: keyOf(object.Key),
        sizeBytes: object.Size ?? 0,
        modifiedMs: object.LastModified?.getTime() ?? Date.now(),
      })),
      folders: CommonPrefixes.map(({ Prefix }) => keyOf(Prefix)),
      next: IsTruncated ? NextContinuationToken : undefined,
    }
  }

  async delete(keys: readonly string[]): Promise<void> {
    for (const some of inChunks(keys, MAX_KEYS)) {
      for (const key of await this.#deleteMany(some)) {
        await this.#calls.run({ action: `delete ${key}` }, async (client, options) => {
          try {
            await client.send(new DeleteObjectCommand(this.#placeOf(key)), options)
          } catch (error) {
            if (answerOf(error).code !== 'NoSuchKey') throw error
          }
        })
      }
    }
  }

  close(): void {
    this.#calls.close()
  }

  #placeOf(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + key, ...this.#customerKey }
  }

  #newObject(key: string, tags: ObjectSource['tags']) {
    const Tagging = tags && [...tags].map((tag) => tag.map(encodeURIComponent).join('=')).join('&')
    return { Tagging, ...this.#placeOf(key), ...this.#ofNewObjects }
  }

  async #put(
    key: string,
    body: Buffer,
    condition?: Pick<PutObjectRequest, 'IfMatch' | 'IfNoneMatch'>,
    tags?: ObjectSource['tags'],
  ): Promise<string> {
    const command = new PutObjectCommand({
      ...this.#newObject(key, tags),
      Body: body,
      ContentMD5: await md5Of(body),
      ...condition,
    })
    const { ETag } = await this.#calls.run(
      { action: `write ${key}`, sizeBytes: body.length, isConditional: condition !== undefined },
      (client, options) => client.send(command, options),
    )
    return strongTag(ETag)
  }

  async #listVersions(
    prefix: string,
    isShallow: boolean,
    after?: VersionMarker,
  ): Promise<VersionPage> {
    const command = new ListObjectVersionsCommand({
      Bucket: this.#bucket,
      Prefix: this.#prefix + prefix,
      Delimiter: isShallow ? '/' : undefined,
      KeyMarker: after && this.#prefix + after.key,
      VersionIdMarker: after?.versionId,
    })
    const call = { action: 'list the versions of objects', isOfVersions: true }
    const listed = await this.#calls.run(call, (client, options) => client.send(command, options))
    const { IsTruncated, NextKeyMarker, NextVersionIdMarker } = listed
    const unlike = () =>
      new ObjectStoreError('settings', `${this.url} does not list versions as S3 does`)
    if (IsTruncated === undefined || (IsTruncated && !NextKeyMarker)) throw unlike()
    const keyOf = (name = '') => name.slice(this.#prefix.length)
    const versionsOf = (entries: readonly ObjectVersion[] = []) =>
      entries.flatMap(({ Key, VersionId, LastModified, Size, IsLatest }): ListedVersion[] => {
        if (Key?.endsWith('/')) return []
        if (LastModified === undefined) throw unlike()
        const [modifiedMs, versionId] = [LastModified.getTime(), VersionId || 'null']
        const isLatest = IsLatest === true
        return [{ key: keyOf(Key), sizeBytes: Size ?? 0, modifiedMs, versionId, isLatest }]
      })
    const next = { key: keyOf(NextKeyMarker), versionId: NextVersionIdMarker || undefined }
    return {
      versions: versionsOf(listed.Versions),
      deletions: versionsOf(listed.DeleteMarkers),
      folders: (listed.CommonPrefixes ?? []).map(({ Prefix }) => keyOf(Prefix)),
      next: IsTruncated ? next : undefined,
    }
  }

  async #getRange(
    key: string,
    versionId: string | undefined,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined> {
    // At least one byte is requested, because a Range header cannot express an empty range.
    const asked = Math.max(1, length)
    const range = { position, last: position + asked - 1 }
    return (await this.#get(key, versionId, range, asked, target))?.body.subarray(0, length)
  }

  #get(
    key: string,
    VersionId: string | undefined,
    range: { readonly position: number; readonly last: number } | undefined,
    maxBytes: number,
    target?: Buffer,
  ): Promise<StoredObject | undefined> {
    const Range = range && `bytes=${range.position}-${range.last}`
    const command = new GetObjectCommand({ ...this.#placeOf(key), Range, VersionId })
    const call = { action: `read ${key}`, isOfVersions: VersionId !== undefined }
    return this.#calls.run(call, async (client, options, progressed) => {
      try {
        const { Body, ETag, ContentLength, ContentRange } = await client.send(command, options)
        if (!(Body instanceof Readable)) throw new Error('the response has no body')
        const first = Number(/^bytes (\d+)-/.exec(ContentRange ?? '')?.[1] ?? 0)
        if (first !== (range?.position ?? 0) || (ContentLength ?? 0) > maxBytes) {
          Body.destroy()
          const problem = range ? 'ignores the range of a read' : `has too large an object, ${key}`
          throw new ObjectStoreError('settings', `${this.url} ${problem}`)
        }
        const memory = target ?? Buffer.allocUnsafe(ContentLength ?? 0)
        const body = await collect(Body, memory, maxBytes, progressed)
        if (body.length < (ContentLength ?? 0)) throw new Error('the response is incomplete')
        return { body, etag: strongTag(ETag) }
      } catch (error) {
        const { code, status } = answerOf(error)
        if (code === 'NoSuchKey' || code === 'NoSuchVersion') return undefined
        if (status === 416) return { body: Buffer.alloc(0), etag: '' }
        throw error
      }
    })
  }

  /** Uploads the parts, and adds their promises to `parts`. Resolves once the last has begun. */
  async #sendParts(
    upload: { Bucket: string; Key: string; UploadId: string | undefined },
    key: string,
    source: ObjectSource,
    parts: Promise<CompletedPart>[],
  ): Promise<void> {
    const partBytes = Math.max(PART_BYTES, Math.ceil(source.sizeBytes / MAX_PARTS))
    const send = async (Body: Buffer, PartNumber: number): Promise<CompletedPart> => {
      const ContentMD5 = await md5Of(Body)
      const command = new UploadPartCommand({ ...upload, PartNumber, Body, ContentMD5 })
      const call = { action: `write ${key}`, sizeBytes: Body.length }
      const { ETag } = await this.#calls.run(call, (client, options) =>
        client.send(command, options),
      )
      return { PartNumber, ETag }
    }
    for (let at = 0; at < source.sizeBytes; at += partBytes) {
      await parts.at(-PARTS_AT_ONCE)
      const body = await source.read(at, Math.min(partBytes, source.sizeBytes - at))
      const part = send(body, parts.length + 1)
      // The part may fail before it is awaited, which must not be an unhandled rejection.
      void Promise.allSettled([part])
      parts.push(part)
    }
  }

  /** Deletes keys in one request. Resolves to the keys that must still be deleted one by one. */
  async #deleteMany(keys: readonly string[]): Promise<readonly string[]> {
    if (!this.#deletesMany || keys.length === 1) return keys
    const Objects = keys.map((key) => ({ Key: this.#prefix + key }))
    const Delete = { Objects, Quiet: true }
    const command = new DeleteObjectsCommand({ Bucket: this.#bucket, Delete })
    return this.#calls.run({ action: 'delete objects' }, async (client, options) => {
      try {
        const { Errors = [] } = await client.send(command, options)
        return Errors.map(({ Key = '' }) => Key.slice(this.#prefix.length))
      } catch (error) {
        // Fall back to single deletes: the SDK sends a CRC32, where older stores demand an MD5.
        const isUnknown = [400, 405, 501].includes(answerOf(error).status ?? 0)
        if (!isUnknown || refusesCredentials(error)) throw error
        this.#deletesMany = false
        return keys
      }
    })
  }
}

/** Removes the weak mark that a compressing proxy adds to an ETag, since `If-Match` would fail. */
function strongTag(etag = ''): string {
  return etag.replace(/^W\//, '')
}

async function md5Of(body: Buffer): Promise<string> {
  return (await digestOf('md5', body)).toString('base64')
}

/** Copies each chunk as it comes, so that no turn of the event loop copies all. */
async function collect(
  body: Readable,
  memory: Buffer,
  maxBytes: number,
  progressed: () => void,
): Promise<Buffer> {
  let target = memory
  let length = 0
  for await (const chunk of body as AsyncIterable<Buffer>) {
    const needed = length + chunk.length
    if (needed > maxBytes) throw new Error('the response is too long')
    if (needed > target.length) target = Buffer.concat([target], Math.min(maxBytes, 2 * needed))
    length += chunk.copy(target, length)
    progressed()
  }
  return target.subarray(0, length)
}
