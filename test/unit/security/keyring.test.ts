import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { describeBroker } from '../../../src/config/describe.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { Keyring, type StorageLocation, Undecryptable } from '../../../src/security/keyring.ts'
import {
  requireKeysOutside,
  type SecretKey,
  secretKeysOf,
} from '../../../src/security/secret-keys.ts'

const [ONE, TWO] = [Buffer.alloc(32, 0xfb), Buffer.alloc(32, 2)]
const PLACE: StorageLocation = ['topic', Buffer.from('key')]
const VALUE = Buffer.from('a secret')

const ringOf = (...keys: SecretKey[]) => new Keyring(keys, new NodeRandom(), quietLogger)
const reasonOf = (result: Buffer | Undecryptable) =>
  result instanceof Undecryptable ? result.message : 'decrypted'

describe('a keyring', () => {
  it('encrypts with its first key, never alike, and decrypts with all', () => {
    const stored = ringOf(ONE).encrypt(VALUE, PLACE)
    expect(stored.includes(VALUE)).toBe(false)
    expect(stored).not.toEqual(ringOf(ONE).encrypt(VALUE, PLACE))
    for (const ring of [ringOf(TWO, ONE), ringOf('none', ONE)]) {
      expect(ring.decrypt(stored, PLACE)).toEqual(VALUE)
      expect(ring.isOutdated(stored)).toBe(true)
      expect(ring.isOutdated(ring.encrypt(VALUE, PLACE))).toBe(false)
    }
    expect(ringOf('none', ONE).encrypt(VALUE, PLACE)).toBe(VALUE)
    expect(ringOf(ONE).decrypt(ringOf(ONE).encrypt(Buffer.alloc(0), PLACE), PLACE)).toHaveLength(0)
  })

  it('names the key that it lacks, and those that it has', () => {
    const stored = ringOf(ONE).encrypt(VALUE, PLACE)
    const needs = `needs the key ${ringOf(ONE).keyId}, and this node has`
    expect(reasonOf(ringOf(TWO).decrypt(stored, PLACE))).toContain(`${needs} ${ringOf(TWO).keyId}`)
    expect(reasonOf(ringOf().decrypt(stored, PLACE))).toContain(`${needs} none`)
  })

  it('refuses a value that is changed, cut short, or from another place', () => {
    const ring = ringOf(ONE)
    const stored = ring.encrypt(VALUE, PLACE)
    // The first two bytes say that it is encrypted.
    for (let at = 2; at < stored.length; at++) {
      const changed = Buffer.from(stored)
      changed[at]! ^= 1
      expect(ring.decrypt(changed, PLACE)).toBeInstanceOf(Undecryptable)
      expect(ring.decrypt(stored.subarray(0, at), PLACE)).toBeInstanceOf(Undecryptable)
    }
    for (const [topic, key] of [
      ['other', 'key'],
      ['topic', 'other'],
      ['topick', 'ey'],
    ]) {
      expect(reasonOf(ring.decrypt(stored, [topic!, Buffer.from(key!)]))).toContain('another place')
    }
  })
})

describe('the keys in the configuration', () => {
  const [one, two] = [ONE.toString('base64'), TWO.toString('hex')]
  const ofFile = (content: Buffer | string, path = '/etc/keys') =>
    secretKeysOf(BrokerConfig.of({ 'ottla.secrets.keys.file': path }), () => Buffer.from(content))
  const ofList = (keys: string) =>
    secretKeysOf(BrokerConfig.of({ 'ottla.secrets.keys': keys }), () => Buffer.alloc(0))

  it('are read from files as people save them', () => {
    const text = `# new\r\n ${one} \r\n\r\n${two.toUpperCase()}\r\n`
    const utf16 = () => Buffer.from(`\ufeff${text}`, 'utf16le')
    const bare = `${ONE.toString('base64url')}\r${two}`
    for (const content of [text, `\ufeff${text}`, utf16(), utf16().swap16(), bare]) {
      expect(ofFile(content)).toEqual([ONE, TWO])
    }
    expect(ofList(`none, ${one}\n${two}\n`)).toEqual(['none', ONE, TWO])
  })

  it.each([
    [() => ofFile('\n# none yet\n'), '/etc/keys has no key'],
    [() => ofList(''), 'ottla.secrets.keys has no key'],
    [() => ofList(`${one},${two.slice(1)}`), 'entry 2, which has 63 characters'],
    [() => ofFile(`\n"${one}"`), 'line 2, which has quotes'],
    [() => ofFile(`${one},${two}`), 'line 1, which has several words'],
    [() => ofFile(ONE), 'line 1 is not valid UTF-8'],
    [() => ofFile(Buffer.from(one, 'utf16le')), 'UTF-16 without a byte order mark'],
    [() => ofFile('', one), 'takes the path of a file'],
    [() => ofList(Array(17).fill(one).join()), 'more than 16 keys'],
  ])('are refused without being shown: %#', (read, reason) => {
    expect(read).toThrow(reason)
    expect(read).not.toThrow(/\+\/v7|0202/)
  })

  it('are not described', () => {
    const described = describeBroker(BrokerConfig.of({ 'ottla.secrets.keys': one }))
    expect(described.find(({ name }) => name === 'ottla.secrets.keys')?.sensitive).toBe(true)
    expect(JSON.stringify(described)).not.toContain(one)
  })

  it('must not be in the data or the bucket', () => {
    const check = (path: string) => () => {
      const keys = { 'ottla.secrets.keys.file': path, 'ottla.remote.storage.url': 'file:/bucket' }
      requireKeysOutside(BrokerConfig.of(keys), ['/data'])
    }
    expect(check('/data/..keys')).toThrow('is in /data')
    expect(check('/bucket/more/keys')).toThrow('is in /bucket')
    expect(check('/data-keys')).not.toThrow()
  })
})
