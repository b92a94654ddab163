import { isUtf8 } from 'node:buffer'
import { InputError, shown } from './input-error.ts'

/** How a key is written where only text fits: in a command, an address or a form. */
export const KEY_ENCODINGS = ['text', 'hex', 'base64'] as const
export type KeyEncoding = (typeof KEY_ENCODINGS)[number]

/** Node would skip what does not belong, and so look for another key. */
const FORMS = {
  hex: /^([\da-f]{2})*$/i,
  base64: /^([\w+/-]{4})*([\w+/-]{2}(==)?|[\w+/-]{3}=?)?$/,
}

/** Base64 may also be that of URLs, and without padding. Throws `InputError`. */
export function keyBytesOf(text: string, encoding: KeyEncoding): Buffer {
  if (encoding === 'text') return Buffer.from(text)
  if (FORMS[encoding].test(text)) return Buffer.from(text, encoding)
  throw new InputError(`the key ${shown(text)} is not ${encoding}`)
}

/** For messages. */
export function shownKey(key: Buffer): string {
  return isUtf8(key) && !key.includes(0)
    ? shown(key.toString())
    : `${shown(key.toString('hex'))} (hex)`
}
