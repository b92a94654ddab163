import { hash } from 'node:crypto'
import { invalidArgument, KinesisError } from './errors.ts'

// Shard iterators and page tokens carry all that a node needs to continue. They give no rights, so
// their checksum only has to tell them from other text.

export const TOKEN_LIFE_MS = 300_000

const VERSION = '1'
const CHECK_BYTES = 6

export interface Token {
  readonly issuedMs: number
  readonly fields: readonly string[]
}

/** Encodes a token. No field may contain a space. */
export function writeToken(kind: string, { issuedMs, fields }: Token): string {
  const content = Buffer.from([VERSION, issuedMs, ...fields].join(' '))
  return Buffer.concat([checksum(kind, content), content]).toString('base64')
}

/** Returns undefined unless `writeToken` has made the text, for the same kind. */
export function readToken(kind: string, text: string): Token | undefined {
  const bytes = Buffer.from(text, 'base64')
  const content = bytes.subarray(CHECK_BYTES)
  if (!checksum(kind, content).equals(bytes.subarray(0, CHECK_BYTES))) return undefined
  const [version, issued, ...fields] = content.toString().split(' ')
  if (version !== VERSION || bytes.toString('base64') !== text) return undefined
  return { issuedMs: Number(issued), fields }
}

/** Returns the fields of a `NextToken`. Throws `KinesisError`. */
export function readNextToken(kind: string, text: string, nowMs: number): readonly string[] {
  const token = readToken(kind, text)
  if (token === undefined) throw invalidArgument('Invalid NextToken.')
  if (nowMs - token.issuedMs <= TOKEN_LIFE_MS) return token.fields
  const message = `NextToken has expired: it is valid for ${TOKEN_LIFE_MS} milliseconds.`
  throw new KinesisError('ExpiredNextTokenException', message)
}

function checksum(kind: string, content: Buffer): Buffer {
  const digest = hash('sha1', Buffer.concat([Buffer.from(kind), content]), 'buffer')
  return digest.subarray(0, CHECK_BYTES)
}
