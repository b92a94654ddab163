import { gunzipSync, gzipSync } from 'node:zlib'

/** The content of all files, by path. */
export type DiskImage = ReadonlyMap<string, Buffer>

/** First bytes of an image before compression. The digit is the version of the format. */
const HEAD = Buffer.from('ottla image 1\n')
const FASTEST = 1

/**
 * Serializes an image: a gzip stream with a header, the length of the table of contents, the table
 * as JSON, and the files.
 */
export function packImage(image: DiskImage): Buffer {
  const contents = Buffer.from(
    JSON.stringify([...image].map(([path, { length }]) => [path, length])),
  )
  const size = Buffer.alloc(4)
  size.writeUInt32BE(contents.length)
  return gzipSync(Buffer.concat([HEAD, size, contents, ...image.values()]), { level: FASTEST })
}

/** Throws a `RangeError` if the bytes are not a complete image. */
export function unpackImage(packed: Buffer): DiskImage {
  const bytes = unzipped(packed)
  if (!bytes.subarray(0, HEAD.length).equals(HEAD)) throw notAnImage()
  let at = HEAD.length + 4
  const contents = bytes.subarray(at, at + bytes.readUInt32BE(HEAD.length)).toString()
  at += Buffer.byteLength(contents)
  const image = new Map<string, Buffer>()
  for (const [path, length] of JSON.parse(contents) as [string, number][]) {
    image.set(path, bytes.subarray(at, at + length))
    at += length
  }
  if (at !== bytes.length) throw notAnImage()
  return image
}

function unzipped(packed: Buffer): Buffer {
  try {
    return gunzipSync(packed)
  } catch {
    throw notAnImage()
  }
}

function notAnImage(): RangeError {
  return new RangeError('this is not a snapshot of a broker, or it is incomplete')
}
