import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { HOST } from './host.ts'

const PAGE_KEYS = 3

export function refuse(response: ServerResponse, status: number, code: string): true {
  response.writeHead(status).end(`<Error><Code>${code}</Code><Message>of s3cret</Message></Error>`)
  return true
}

/**
 * Enough of S3 for one bucket, and for faults that a real store does not show on demand. The suite
 * `tiered` has a real one.
 */
export class S3Server {
  readonly objects = new Map<string, Buffer>()
  readonly uploads = new Map<string, Buffer[]>()
  /** Returns true if it has taken the request. */
  intercept: (request: IncomingMessage, response: ServerResponse) => boolean = () => false
  /** Compares the header `If-Match` with the ETag, which is undefined for a missing object. */
  matches = (given: string, etag: string | undefined) => given === etag
  endpoint = ''

  static async start(): Promise<S3Server> {
    const s3 = new S3Server()
    const server = createServer((request, response) => {
      buffer(request).then(
        (body) => s3.intercept(request, response) || s3.#respond(request, body, response),
        () => response.destroy(),
      )
    })
    await once(server.listen(0, HOST), 'listening')
    onTestFinished(() => void server.close().closeAllConnections())
    s3.endpoint = `http://${HOST}:${(server.address() as AddressInfo).port}`
    return s3
  }

  #respond({ method, url = '', headers }: IncomingMessage, body: Buffer, response: ServerResponse) {
    const { pathname, searchParams: query } = new URL(url, this.endpoint)
    const key = decodeURIComponent(pathname.replace(/^\/[^/]+\/?/, ''))
    const stored = this.objects.get(key)
    if (method === 'PUT' && headers['content-md5'] !== md5(body, 'base64')) {
      return refuse(response, 400, 'InvalidDigest')
    }
    if (query.has('list-type')) return response.end(this.#listing(query))
    if (query.has('uploads') || query.has('uploadId')) {
      return this.#inParts(method, key, Number(query.get('partNumber')), body, response)
    }
    if (query.has('delete')) {
      for (const [, each] of String(body).matchAll(/<Key>(.*?)<\/Key>/g)) this.objects.delete(each)
      return response.end('<DeleteResult/>')
    }
    if (method === 'PUT') {
      const isTaken = headers['if-none-match'] === '*' && stored !== undefined
      const given = headers['if-match']
      const isOther = given !== undefined && !this.matches(given, stored && etagOf(stored))
      if (isTaken || isOther) return refuse(response, 412, 'PreconditionFailed')
      this.objects.set(key, body)
      return response.setHeader('etag', etagOf(body)).end()
    }
    if (stored === undefined) return refuse(response, 404, 'NoSuchKey')
    if (method === 'DELETE') return this.objects.delete(key) && response.writeHead(204).end()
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
    if (method === 'POST') this.objects.set(key, Buffer.concat(parts))
    this.uploads.delete(key)
    return response.end('<Result/>')
  }

  #listing(query: URLSearchParams): string {
    const prefix = query.get('prefix') ?? ''
    const entryOf = (key: string) =>
      (query.has('delimiter') && key.slice(0, key.indexOf('/', prefix.length) + 1)) || key
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix))
    const all = [...new Set(keys.map(entryOf))].sort()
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

function md5(body: Buffer, encoding: 'hex' | 'base64'): string {
  return createHash('md5').update(body).digest(encoding)
}

function etagOf(body: Buffer): string {
  return `"${md5(body, 'hex')}"`
}
