import * as protocol from '#protocol'
import { ApiKey, type ApiName, type Writer } from '#protocol'

type Read = (bytes: Buffer, start: number, end: number, version: number) => unknown
type Write = (writer: Writer, message: unknown, version: number) => void

export interface Codec {
  readonly name: string
  readonly read: Read
  readonly write: Write
}

/** Returns the codec of a message by name. */
export function codecOf(name: string): Codec {
  const read = Reflect.get(protocol, `read${name}`)
  const write = Reflect.get(protocol, `write${name}`)
  if (typeof read !== 'function' || typeof write !== 'function') {
    throw new Error(`no codec called ${name}`)
  }
  // The compiler does not know functions looked up by name; the generator gives all codecs these
  // types.
  return { name, read: read as Read, write: write as Write }
}

export const apiNames = Object.keys(ApiKey) as ApiName[]
