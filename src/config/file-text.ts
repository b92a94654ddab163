import { isUtf8 } from 'node:buffer'

/**
 * Decodes a file of settings as editors save it: UTF-16 with a byte order mark, UTF-8 with or
 * without one, and anything else as Latin-1, as Java reads properties.
 */
export function fileText(bytes: Buffer): string {
  const mark = bytes.subarray(0, 2).toString('hex')
  if (mark === 'fffe') return bytes.toString('utf16le', 2)
  if (mark === 'feff') {
    const whole = bytes.subarray(2, bytes.length - (bytes.length % 2))
    return Buffer.from(whole).swap16().toString('utf16le')
  }
  return bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1').replace(/^\uFEFF/, '')
}
