import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { identityOf, readPem, readStore, trustedOf } from '../../../src/security/key-store.ts'
import { StoreError } from '../../../src/security/store-error.ts'

const PASSWORD = 'ottla-secret'
const KEY_PASSWORD = 'key-secret'

function stored(name: string): Buffer {
  return readFileSync(new URL(`stores/${name}`, import.meta.url))
}

const withStorePassword = { store: PASSWORD, key: null }

describe('key stores in common formats', () => {
  test.each([
    ['server.jks', { store: PASSWORD, key: KEY_PASSWORD }, 'CN=broker.example'],
    ['modern.p12', withStorePassword, 'CN=broker.example'],
    ['legacy-rc2.p12', withStorePassword, 'CN=broker.example'],
    ['ec.p12', withStorePassword, 'CN=ec.example'],
    ['pss-key.p12', withStorePassword, 'CN=pss.example'],
    ['umlaut.p12', { store: 'geheimß1€🔑', key: null }, 'CN=ec.example'],
    ['umlaut-legacy.p12', { store: 'geheimß1€🔑', key: null }, 'CN=ec.example'],
    ['unencrypted.p12', { store: null, key: null }, 'CN=ec.example'],
    ['with-secret-key.p12', withStorePassword, 'CN=ec.example'],
  ])('%s contains a key and its certificate', async (name, passwords, subject) => {
    const identity = identityOf(await readStore(stored(name), passwords))
    const certificate = new X509Certificate(identity.certificateChain)
    expect(certificate.subject).toContain(subject)
    expect(certificate.checkPrivateKey(createPrivateKey(identity.privateKey))).toBe(true)
  })

  test.each(['pss-signed.p12', 'pss-key.p12'])('%s keeps its RSA-PSS signature', async (name) => {
    const identity = identityOf(await readStore(stored(name), withStorePassword))
    const certificate = new X509Certificate(identity.certificateChain)
    expect(certificate.verify(certificate.publicKey)).toBe(true)
  })

  test.each(['trust.jks', 'trust.p12', 'certificate-only.p12', 'server.jks', 'rsa.crt'])(
    '%s contains trusted certificates',
    async (name) => {
      const passwords = { store: PASSWORD, key: KEY_PASSWORD }
      const trusted = trustedOf(await readStore(stored(name), passwords))
      expect(new X509Certificate(trusted).subject).toContain('CN=broker.example')
    },
  )

  test.each([
    ['server.jks', { store: 'wrong', key: KEY_PASSWORD }],
    ['server.jks', { store: PASSWORD, key: 'wrong' }],
    ['modern.p12', { store: 'wrong', key: null }],
    ['legacy-rc2.p12', { store: 'wrong', key: null }],
    ['encrypted.key', { store: null, key: 'wrong' }],
    ['encrypted.key', { store: null, key: null }],
  ])('%s rejects wrong passwords without revealing them', async (name, passwords) => {
    const reading = readStore(stored(name), passwords)
    await expect(reading).rejects.toThrow(StoreError)
    await expect(reading).rejects.toThrow(/password/)
    await expect(reading).rejects.not.toThrow(/wrong$/)
  })

  test('a truncated or modified file is either read or rejected with a StoreError', {
    tags: 'system',
  }, async () => {
    for (const name of ['server.jks', 'trust.jks', 'certificate-only.p12']) {
      const whole = stored(name)
      for (let step = 0; step < 60; step++) {
        const position = Math.floor((whole.length * step) / 60)
        const flipped = Buffer.from(whole)
        flipped[position]! ^= 0x41
        for (const bytes of [whole.subarray(0, position), flipped]) {
          await readStore(bytes, { store: PASSWORD, key: KEY_PASSWORD }).catch((error) =>
            expect(error).toBeInstanceOf(StoreError),
          )
        }
      }
    }
  })

  test('any other text is rejected', async () => {
    await expect(readStore(Buffer.from('hello'), withStorePassword)).rejects.toThrow(StoreError)
    await expect(readStore(Buffer.alloc(0), withStorePassword)).rejects.toThrow(StoreError)
  })
})

describe('PEM', () => {
  const key = stored('rsa.key').toString()
  const certificate = stored('rsa.crt').toString()

  test.each([
    ['unchanged', (text: string) => text],
    ['on a single line', (text: string) => text.replaceAll('\n', ' ')],
    ['with literal \\n', (text: string) => text.replaceAll('\n', '\\n')],
  ])('%s', (_, spell) => {
    const identity = identityOf(readPem(spell(`${certificate}${key}`), null))
    expect(identity.certificateChain).toBe(certificate)
    expect(createPrivateKey(identity.privateKey).equals(createPrivateKey(key))).toBe(true)
  })

  test('an encrypted key opens with its password', () => {
    const text = `${stored('encrypted.key')}${certificate}`
    const identity = identityOf(readPem(text, KEY_PASSWORD))
    expect(createPrivateKey(identity.privateKey).equals(createPrivateKey(key))).toBe(true)
  })

  test('a key that does not match its certificate is rejected', () => {
    const text = `${key}${stored('ec.crt')}`
    expect(() => identityOf(readPem(text, null))).toThrow('does not belong')
  })

  test('certificates without a key are not an identity, nor is a key without certificates', () => {
    expect(() => identityOf(readPem(certificate, null))).toThrow('has no private key')
    expect(() => identityOf(readPem(key, null))).toThrow('has no certificate')
    expect(() => trustedOf(readPem('', null))).toThrow('has no certificate')
    const damaged = '-----BEGIN CERTIFICATE-----\nZGFtYWdlZA==\n-----END CERTIFICATE-----\n'
    expect(() => trustedOf(readPem(damaged, null))).toThrow('a certificate that cannot be read')
  })
})
