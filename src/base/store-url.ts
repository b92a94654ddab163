/** Where objects are stored. A prefix is empty, or ends with `/`. */
export type StoreLocation =
  { readonly bucket: string; readonly prefix: string } | { readonly folder: string }

export const STORE_URL_FORMS = 's3://BUCKET, s3://BUCKET/PREFIX or file:PATH'

/** Reads `s3://BUCKET/PREFIX`, `file:PATH` or `file:///PATH`. Returns undefined for other texts. */
export function parseStoreUrl(url: string): StoreLocation | undefined {
  const [, bucket, path = ''] = /^s3:\/\/([a-z0-9][\w.-]*)(\/[^?#]*)?$/i.exec(url) ?? []
  if (bucket !== undefined) {
    const parts = path.split('/').filter((part) => part !== '')
    if (parts.some((part) => part === '.' || part === '..')) return undefined
    return { bucket, prefix: parts.map((part) => `${part}/`).join('') }
  }
  const [, plain] = /^file:((?!\/\/).+)$/i.exec(url) ?? []
  if (plain !== undefined) return { folder: plain }
  const [, encoded] = /^file:\/\/(?:localhost)?(\/.*)$/i.exec(url) ?? []
  if (encoded === undefined) return undefined
  const folder = encoded.replace(/(%[0-9a-f]{2})+/gi, (escapes) =>
    Buffer.from(escapes.replaceAll('%', ''), 'hex').toString(),
  )
  // In a file URL on Windows, a slash precedes the drive letter.
  return { folder: folder.replace(/^\/(?=[a-z]:[\\/])/i, '') }
}
