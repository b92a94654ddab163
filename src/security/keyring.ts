/** Encrypts stored secrets, as docs/formats/encrypted-value-format.md describes. */
import { createCipheriv, createDecipheriv, createHmac, hkdfSync } from 'node:crypto'
import type { Logger, Random } from '../env/env.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import { KEYS, KEYS_FILE, NO_KEY, type SecretKey } from './secret-keys.ts'

/** The first bytes of an encrypted value. No UTF-8 text begins with them. */
const MAGIC = Buffer.from([0xff, 0x45])
const VERSION = 1
const ID_AT = MAGIC.length + 1
const SALT_AT = ID_AT + 8
const HEADER_BYTES = SALT_AT + 24
const TAG_BYTES = 16
const CIPHER = 'aes-256-gcm'

/** Where a value is stored. It can be decrypted only for the same place. */
export type StorageLocation = readonly [topic: string, key: Buffer]

/** A value cannot be decrypted. The message completes the sentence "the value …". */
export class Undecryptable extends Error {
  override readonly name = 'Undecryptable'
}

/** The keys of a node. The first encrypts, and all decrypt. */
export class Keyring {
  /** The id of the key that encrypts, or `NO_KEY`. It reveals nothing of the key. */
  readonly keyId: string
  /** False if the operator has configured no keys. */
  readonly isConfigured: boolean
  readonly #keys = new Map<string, Buffer>()
  readonly #random: Random
  readonly #logger: Pick<Logger, 'warn' | 'error'>
  readonly #told = new Set<string>()

  constructor(keys: readonly SecretKey[], random: Random, logger: Pick<Logger, 'warn' | 'error'>) {
    for (const key of keys) if (key !== NO_KEY) this.#keys.set(idOf(key), key)
    const [first = NO_KEY] = keys
    this.keyId = first === NO_KEY ? NO_KEY : idOf(first)
    this.isConfigured = keys.length > 0
    this.#random = random
    this.#logger = logger
  }

  /** Encrypts a value for its place. Returns the value itself if no key encrypts. */
  encrypt(value: Buffer, place: StorageLocation): Buffer {
    const key = this.#keys.get(this.keyId)
    if (key === undefined) return value
    const salt = this.#random.bytes(HEADER_BYTES - SALT_AT)
    const header = Buffer.concat([MAGIC, Buffer.of(VERSION), Buffer.from(this.keyId, 'hex'), salt])
    const cipher = createCipheriv(CIPHER, ...keyAndNonce(key, header))
    cipher.setAAD(associatedData(header, place))
    return Buffer.concat([header, cipher.update(value), cipher.final(), cipher.getAuthTag()])
  }

  /** Decrypts a stored value. A value in plain text is returned as it is. */
  decrypt(stored: Buffer, place: StorageLocation): Buffer | Undecryptable {
    const id = keyIdOf(stored)
    if (id === NO_KEY) return stored
    if (stored[MAGIC.length] !== VERSION) {
      return new Undecryptable('is damaged, or was encrypted by a later release of Ottla')
    }
    if (stored.length < HEADER_BYTES + TAG_BYTES) return new Undecryptable('is cut short')
    const key = this.#keys.get(id)
    if (key === undefined) {
      const own = [...this.#keys.keys()].join(', ') || 'none'
      const advice = `add it to ${KEYS} or ${KEYS_FILE}, and restart`
      return new Undecryptable(`needs the key ${id}, and this node has ${own}: ${advice}`)
    }
    const header = stored.subarray(0, HEADER_BYTES)
    const decipher = createDecipheriv(CIPHER, ...keyAndNonce(key, header))
    decipher.setAAD(associatedData(header, place)).setAuthTag(stored.subarray(-TAG_BYTES))
    const value = decipher.update(stored.subarray(HEADER_BYTES, -TAG_BYTES))
    try {
      decipher.final()
      return value
    } catch {
      return new Undecryptable('is damaged, or was copied from another place')
    }
  }

  /** Whether `encrypt` would store the value with another key. */
  isOutdated(stored: Buffer): boolean {
    return keyIdOf(stored) !== this.keyId
  }

  /** Called when secrets are stored or found. Warns once if no key encrypts them. */
  warnIfPlain(whose: string): void {
    if (this.keyId !== NO_KEY || !this.#isFirstTime('')) return
    const advice = `set ${KEYS_FILE} or ${KEYS} to encrypt them`
    this.#logger.warn({ whose }, `secrets are stored in plain text: ${advice}`)
  }

  /** Logs once for each topic that its secrets cannot be decrypted. */
  complain([topic, key]: StorageLocation, { message }: Undecryptable): void {
    if (!this.#isFirstTime(topic)) return
    const fields = { topic, key: key.toString('utf8', 0, 300), reason: `its value ${message}` }
    this.#logger.error(fields, 'stored secrets cannot be decrypted, and are left as they are')
  }

  #isFirstTime(subject: string): boolean {
    return this.#told.size < this.#told.add(subject).size
  }
}

/** Returns the keyring of a client's world, or one without keys if the world has none. */
export function keyringOf(world: { readonly keyring?: Keyring; readonly random: Random }): Keyring {
  return world.keyring ?? new Keyring([], world.random, quietLogger)
}

function keyIdOf(stored: Buffer): string {
  const isEncrypted = MAGIC.equals(stored.subarray(0, MAGIC.length))
  return isEncrypted ? stored.toString('hex', ID_AT, SALT_AT) : NO_KEY
}

function idOf(key: Buffer): string {
  const digest = createHmac('sha256', key).update('ottla key id').digest()
  return digest.toString('hex', 0, SALT_AT - ID_AT)
}

/** Derives a key and a nonce for one value, as GCM allows only 2^32 random nonces for one key. */
function keyAndNonce(key: Buffer, header: Buffer): [key: Buffer, nonce: Buffer] {
  const derived = Buffer.from(hkdfSync('sha256', key, header.subarray(SALT_AT), 'ottla value', 44))
  return [derived.subarray(0, 32), derived.subarray(32)]
}

function associatedData(header: Buffer, [topic, key]: StorageLocation): Buffer {
  return Buffer.concat([header, Buffer.from(`${topic}\0`), key])
}
