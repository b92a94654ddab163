import { createHash } from 'node:crypto'
import type { HttpRequest } from '../../../env/env.ts'

/** Returns the hash, in hex, of the parts of a request that a signature covers. */
export function canonicalHash(
  request: HttpRequest,
  signedHeaders: readonly string[],
  body: Buffer,
): string {
  const values = headerValues(request)
  const lines = [
    request.method,
    // The path is encoded a second time, for all services but S3.
    request.path.split('/').map(encode).join('/'),
    canonicalQuery(request.query),
    ...signedHeaders.map((name) => `${name}:${values.get(name) ?? ''}`),
    '',
    signedHeaders.join(';'),
    // The body itself is hashed, since the header `x-amz-content-sha256` could be wrong.
    createHash('sha256').update(body).digest('hex'),
  ]
  return createHash('sha256').update(lines.join('\n'), 'latin1').digest('hex')
}

function headerValues(request: HttpRequest): ReadonlyMap<string, string> {
  const { rawHeaders } = request
  const values = new Map<string, string>()
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]?.toLowerCase() ?? ''
    const value = rawHeaders[at + 1]?.replace(/[ \t]+/g, ' ').replace(/^ | $/g, '') ?? ''
    const earlier = values.get(name)
    values.set(name, earlier === undefined ? value : `${earlier},${value}`)
  }
  // Over HTTP/2 the SDK for JavaScript signs `:authority` and that for Java `host`, and a proxy may
  // turn one into the other.
  const host = values.get('host') ?? request.header('host') ?? values.get(':authority') ?? ''
  values.set('host', host)
  if (!values.has(':authority')) values.set(':authority', host)
  return values
}

function canonicalQuery(query: URLSearchParams): string {
  const compare = (a: string, b: string) => Number(a > b) - Number(a < b)
  return [...query]
    .map(([name, value]) => ({ name: encode(name), value: encode(value) }))
    .sort((a, b) => compare(a.name, b.name) || compare(a.value, b.value))
    .map(({ name, value }) => `${name}=${value}`)
    .join('&')
}

/** Percent-encodes all but the unreserved characters of RFC 3986. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
