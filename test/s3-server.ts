import { createHash, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { HOST } from './host.ts'

const PAGE_KEYS = 3

export function refuse(response: ServerResponse, status: number, code: string, text = ''): true {
  const message = `<Message>${text} of s3cret</Message>`
  response.writeHead(status).end(`<Error><Code>${code}</Code>${message}</Error>`)
  return true
}

interface Version {
  readonly key: string
  readonly id: string
  readonly ms: number
  /** Undefined for a delete marker. */
  readonly body: Buffer | undefined
}

/**
 * Enough of S3 for one bucket, and for faults that a real store does not show on demand. The suite
 * `tiered` has a real one.
 */
export class S3Server {
  readonly objects = new Map<string, Buffer>()
  readonly uploads = new Map<string, Buffer[]>()
  /** The versions and delete markers that requests have made, from the oldest to the newest. */
  versions: Version[] = []
  isVersioned = false
  /** Returns the time of a new version. */
  now = () => Date.now()
  /** Returns true if it has taken the request. */
  intercept: (request: IncomingMessage, response: ServerResponse) => boolean = () => false
  /** Compares the header `If-Match` with the ETag, which is undefined for a missing object. */
  matches = (given: string, etag: string | undefined) => given === etag
  endpoint = ''

  static async start(
    host = HOST,
    atEnd: (close: () => void) => void = onTestFinished,
  ): Promise<S3Server> {
    const s3 = new S3Server()
    const server = createServer((request, response) => {
      buffer(request).then(
        (body) => s3.intercept(request, response) || s3.#respond(request, body, response),
        () => response.destroy(),
      )
    })
    await once(server.listen(0, host), 'listening')
    atEnd(() => void server.close().closeAllConnections())
    s3.endpoint = `http://${host}:${(server.address() as AddressInfo).port}`
    return s3
  }

  #respond({ method, url = '', headers }: IncomingMessage, body: Buffer, response: ServerResponse) {
    const { pathname, searchParams: query } = new URL(url, this.endpoint)
    const key = decodeURIComponent(pathname.replace(/^\/[^/]+\/?/, ''))
    const versionId = query.get('versionId')
    const version = this.versions.find((each) => each.key === key && each.id === versionId)
    if (versionId !== null && version === undefined) return refuse(response, 404, 'NoSuchVersion')
    const stored = version?.body ?? this.objects.get(key)
    if (method === 'PUT' && headers['content-md5'] !== md5(body, 'base64')) {
      return refuse(response, 400, 'InvalidDigest')
    }
    if (query.has('list-type')) return response.end(this.#listing(query))
    if (query.has('versions')) return response.end(this.#versionListing(query))
    if (query.has('uploads') || query.has('uploadId')) {
      return this.#inParts(method, key, Number(query.get('partNumber')), body, response)
    }
    if (query.has('delete')) {
      for (const [, each] of String(body).matchAll(/<Key>(.*?)<\/Key>/g)) this.#set(each, undefined)
      return response.end('<DeleteResult/>')
    }
    if (method === 'PUT') {
      const isTaken = headers['if-none-match'] === '*' && stored !== undefined
      const given = headers['if-match']
      const isOther = given !== undefined && !this.matches(given, stored && etagOf(stored))
      if (isTaken || isOther) return refuse(response, 412, 'PreconditionFailed')
      this.#set(key, body)
      return response.setHeader('etag', etagOf(body)).end()
    }
    if (stored === undefined) return refuse(response, 404, 'NoSuchKey')
    if (method === 'DELETE') {
      this.#set(key, undefined)
      return response.writeHead(204).end()
    }
    response.setHeader('etag', etagOf(stored))
    if (headers.range === undefined) return response.end(stored)
    const [first, last] = headers.range.match(/\d+/g)!.map(Number)
    if (first >= stored.length) return refuse(response, 416, 'InvalidRange')
    const part = stored.subarray(first, last + 1)
    response.statusCode = 206
    response.setHeader(
      'content-range',
      `bytes ${first}-${first + part.length - 1}/${stored.length}`,
    )
    return response.end(part)
  }

  #set(key: string, body: Buffer | undefined): void {
    if (body === undefined) this.objects.delete(key)
    else this.objects.set(key, body)
    const id = this.isVersioned ? randomUUID() : 'null'
    const now = this.now()
    this.versions = this.versions.filter((each) => each.key !== key || each.id !== id)
    this.versions.push({ key, id, ms: now - (now % 1_000), body })
  }

  #versionListing(query: URLSearchParams): string {
    const [prefix, marker] = [query.get('prefix') ?? '', query.get('key-marker') ?? '']
    const own = this.versions.filter(({ key }) => key.startsWith(prefix)).reverse()
    const entries = [...new Set(own.map(({ key }) => entryOf(key, query)))]
      .sort()
      .flatMap((key) => {
        if (key.endsWith('/')) {
          return { key, id: '', xml: `<CommonPrefixes><Prefix>${key}</Prefix></CommonPrefixes>` }
        }
        return own
          .filter((each) => each.key === key)
          .map(({ id, ms, body }, at) => {
            const tag = body === undefined ? 'DeleteMarker' : 'Version'
            const time = `<LastModified>${new Date(ms).toISOString()}</LastModified>`
            const facts = `<IsLatest>${at === 0}</IsLatest><Size>${body?.length ?? 0}</Size>${time}`
            return {
              key,
              id,
              xml: `<${tag}><Key>${key}</Key><VersionId>${id}</VersionId>${facts}</${tag}>`,
            }
          })
      })
    const lastId = query.get('version-id-marker')
    const left = lastId
      ? entries.slice(entries.findIndex(({ key, id }) => key === marker && id === lastId) + 1)
      : entries.filter(({ key }) => key > marker)
    const page = left.slice(0, PAGE_KEYS)
    const next = `<NextKeyMarker>${page.at(-1)?.key}</NextKeyMarker><NextVersionIdMarker>${page.at(-1)?.id}</NextVersionIdMarker>`
    const end =
      left.length > PAGE_KEYS
        ? `<IsTruncated>true</IsTruncated>${next}`
        : '<IsTruncated>false</IsTruncated>'
    return `<ListVersionsResult>${page.map(({ xml }) => xml).join('')}${end}</ListVersionsResult>`
  }

  #inParts(method = '', key: string, number: number, body: Buffer, response: ServerResponse) {
    const parts = this.uploads.get(key)
    if (parts === undefined) {
      this.uploads.set(key, [])
      return response.end('<Result><UploadId>1</UploadId></Result>')
    }
    if (method === 'PUT') {
      parts[number - 1] = body
      return response.setHeader('etag', etagOf(body)).end()
    }
    if (method === 'POST') this.#set(key, Buffer.concat(parts))
    this.uploads.delete(key)
    return response.end('<Result/>')
  }

  #listing(query: URLSearchParams): string {
    const prefix = query.get('prefix') ?? ''
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix))
    const all = [...new Set(keys.map((key) => entryOf(key, query)))].sort()
    const left = all.filter((key) => key > (query.get('continuation-token') ?? ''))
    const entries = left.slice(0, PAGE_KEYS).map((key) => {
      if (key.endsWith('/')) return `<CommonPrefixes><Prefix>${key}</Prefix></CommonPrefixes>`
      const time = `<LastModified>${new Date().toISOString()}</LastModified>`
      return `<Contents><Key>${key}</Key><Size>${this.objects.get(key)?.length}</Size>${time}</Contents>`
    })
    const next = `<NextContinuationToken>${left[PAGE_KEYS - 1]}</NextContinuationToken>`
    const isTruncated = `<IsTruncated>${left.length > PAGE_KEYS}</IsTruncated>`
    return `<ListBucketResult>${entries.join('')}${isTruncated}${next}</ListBucketResult>`
  }
}

/** Returns the key, or the folder that stands for it in a listing with a delimiter. */
function entryOf(key: string, query: URLSearchParams): string {
  const from = query.get('prefix')?.length
  return (query.has('delimiter') && key.slice(0, key.indexOf('/', from) + 1)) || key
}

function md5(body: Buffer, encoding: 'hex' | 'base64'): string {
  return createHash('md5').update(body).digest(encoding)
}

function etagOf(body: Buffer): string {
  return `"${md5(body, 'hex')}"`
}
