/** Reads the keys that encrypt stored secrets from the configuration. */
import { isAbsolute, relative, sep } from 'node:path'
import { errorText } from '../base/error-text.ts'
import { parseStoreUrl } from '../base/store-url.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { fileText } from '../config/file-text.ts'

export const KEYS = 'ottla.secrets.keys'
export const KEYS_FILE = 'ottla.secrets.keys.file'
/** Stands for plain text, in the list of keys and among their ids. */
export const NO_KEY = 'none'

export type SecretKey = Buffer | typeof NO_KEY

const MAX_KEYS = 16
const ADVICE = 'a key is 32 random bytes, as openssl rand -base64 32 prints them'

/** Returns the configured keys, if any. Throws `ConfigError`, which never quotes a key. */
export function secretKeysOf(
  config: BrokerConfig,
  readFile: (path: string) => Buffer,
): readonly SecretKey[] {
  const [listed, path] = [config.get(KEYS), config.get(KEYS_FILE)]
  if (path === null) {
    const refuse = (reason: string) => new ConfigError(KEYS, '', reason, config.sourceOf(KEYS))
    return listed === null ? [] : keysIn(listed.split(/[,\n]/), 'entry', refuse)
  }
  // If keys were given in place of the path, the error must not print them.
  const hasKey = path.split(',').some((part) => keyIn(part.trim()) !== undefined)
  const refuse = (reason: string) =>
    new ConfigError(KEYS_FILE, hasKey ? '' : path, reason, config.sourceOf(KEYS_FILE))
  if (hasKey) throw refuse(`takes the path of a file; keys go into ${KEYS}`)
  if (listed !== null) throw refuse(`cannot be set together with ${KEYS}`)
  let text: string
  try {
    text = fileText(readFile(path))
  } catch (error) {
    throw refuse(`cannot be read: ${errorText(error)}`)
  }
  return keysIn(text.split(/\r\n?|\n/), 'line', refuse)
}

/** Throws `ConfigError` if a copy of the data or of the bucket would have the keys too. */
export function requireKeysOutside(config: BrokerConfig, dataDirs: readonly string[]): void {
  const path = config.get(KEYS_FILE)
  if (path === null) return
  const bucket = parseStoreUrl(config.get('ottla.remote.storage.url') ?? '')
  for (const folder of bucket && 'folder' in bucket ? [...dataDirs, bucket.folder] : dataDirs) {
    const way = relative(folder, path)
    if (way.split(sep)[0] === '..' || isAbsolute(way)) continue
    const reason = `is in ${folder}, with the secrets that it should protect: move it elsewhere`
    throw new ConfigError(KEYS_FILE, path, reason, config.sourceOf(KEYS_FILE))
  }
}

function keysIn(
  parts: readonly string[],
  noun: string,
  refuse: (reason: string) => ConfigError,
): SecretKey[] {
  const keys = parts.flatMap((part, index): SecretKey[] => {
    const text = part.trim()
    if (text === '' || text.startsWith('#')) return []
    const key = text === NO_KEY ? NO_KEY : keyIn(text)
    if (key !== undefined) return [key]
    throw refuse(`has no key in ${noun} ${index + 1}, which ${whatIs(text)}: ${ADVICE}`)
  })
  // An empty variable or file must not turn the encryption off.
  if (keys.length === 0) throw refuse(`has no key: ${ADVICE}`)
  if (keys.length > MAX_KEYS) throw refuse(`has more than ${MAX_KEYS} keys`)
  return keys
}

function keyIn(text: string): Buffer | undefined {
  if (/^[0-9a-f]{64}$/i.test(text)) return Buffer.from(text, 'hex')
  return /^[\w+/-]{43}=?$/.test(text) ? Buffer.from(text, 'base64') : undefined
}

function whatIs(text: string): string {
  if (/[^\t -~]/.test(text))
    return 'is not ASCII text (binary, or UTF-16 without a byte order mark)'
  if (/["']/.test(text)) return 'has quotes'
  return /[\s,;]/.test(text) ? 'has several words' : `has ${text.length} characters`
}
