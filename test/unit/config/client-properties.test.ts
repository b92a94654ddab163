import { describe, expect, it } from 'vitest'
import { clientFileSettings, clientProperties } from '../../../src/config/client-properties.ts'
import { fileText } from '../../../src/config/file-text.ts'

const PROVIDER = 'org.apache.kafka.common.config.provider'
const the = (reference: string) => `\${${reference}}`

function read(...lines: string[]) {
  const settings = clientFileSettings(lines.join('\n'), 'client.properties')
  return Object.fromEntries(
    clientProperties(settings, { APP_PASSWORD: 'a', OTHER: 'b' }, () => 'c\n'),
  )
}

describe('client properties', () => {
  it('are trimmed', () => {
    expect(read('security.protocol=SSL ', 'acks = all\t')).toEqual({
      'security.protocol': 'SSL',
      acks: 'all',
    })
  })

  it('get values from the providers, as far as their parameters allow', () => {
    const providers = [
      'config.providers=env, dir ',
      `config.providers.env.class=${PROVIDER}.EnvVarConfigProvider `,
      'config.providers.env.param.allowlist.pattern=APP_.*',
      `config.providers.dir.class=${PROVIDER}.DirectoryConfigProvider`,
      'config.providers.dir.param.allowed.paths=/run/secrets',
    ]
    const password = (reference: string) => read(...providers, `sasl.password=${the(reference)}`)
    expect(password('env:APP_PASSWORD')).toEqual({ 'sasl.password': 'a' })
    expect(password('dir:/run/secrets:app')).toEqual({ 'sasl.password': 'c' })
    expect(() => password('env:APP_NONE')).toThrow(/^client.properties line 6: .* does not exist$/)
    expect(() => password('env:OTHER')).toThrow('does not match allowlist.pattern')
    expect(() => password('dir:/run/secrets:../app')).toThrow('is outside allowed.paths')
  })
})

describe('a file of settings', () => {
  const text = 'password=Müller\r\n'
  const utf16 = () => Buffer.from(`\uFEFF${text}`, 'utf16le')

  it.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${text}`)],
    ['UTF-16LE', utf16()],
    ['UTF-16BE', utf16().swap16()],
  ])('may be saved as %s', (_, bytes) => {
    expect(fileText(bytes)).toBe(text)
  })
})
