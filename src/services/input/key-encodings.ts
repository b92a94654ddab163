import { isUtf8 } from 'node:buffer'
import { InputError, shown } from './input-error.ts'

/** How a key is written where only text fits: in a command, an address or a form. */
export const KEY_ENCODINGS = ['text', 'hex', 'base64'] as const
export type KeyEncoding = (typeof KEY_ENCODINGS)[number]

/** The valid forms of each encoding. Node would skip invalid characters, and yield another key. */
const FORMS = {
  hex: /^([\da-f]{2})*$/i,
  base64: /^([\w+/-]{4})*([\w+/-]{2}(==)?|[\w+/-]{3}=?)?$/,
}

/** Decodes a key. Base64 may be URL-safe, and may lack padding. Throws `InputError`. */
export function keyBytesOf(text: string, encoding: KeyEncoding): Buffer {
  if (encoding === 'text') return Buffer.from(text)
  if (FORMS[encoding].test(text)) return Buffer.from(text, encoding)
  throw new InputError(`the key ${shown(text)} is not ${encoding}`)
}

/** Quotes a key for a message, in hex if it is not text. */
export function shownKey(key: Buffer): string {
  return isUtf8(key) && !key.includes(0)
    ? shown(key.toString())
    : `${shown(key.toString('hex'))} (hex)`
}
