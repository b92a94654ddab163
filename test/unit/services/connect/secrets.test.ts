import { expect, it } from 'vitest'
import { withoutPasswords, withoutSecretOptions } from '../../../../src/base/secrets.ts'
import { validationData } from '../../../../src/services/connect/rest/plugin-data.ts'
import { makeRedactor } from '../../../../src/services/connect/runtime/limits/redact.ts'
import { prepare } from '../../../../src/services/connect/runtime/prepare.ts'
import { shownConfig } from '../../../../src/services/connect/validation/shown-config.ts'
import { PLUGINS } from '../../../../src/services/connect/validation/table.ts'
import { validate } from '../../../../src/services/connect/validation/validate.ts'
import { FILE_SINK } from './open-plugins.ts'

it.each([
  ['connection.url', 'postgresql://ann:hunter 2@db/shop'],
  ['connection.url', 'https://hunter2@db/shop'],
  ['connection.url', 'https://db/shop?code=hunter2'],
  ['connection.url', "host=db password='a hunter2'"],
  ['connection.url', 'jdbc:sqlserver://db;PWD=a hunter2'],
  ['connection.string', 'Endpoint=sb://a/;SharedAccessKey=hunter2'],
  ['snowflake.private.key.passphrase', 'hunter2'],
  ['producer.override.ssl.keystore.key', 'hunter2'],
  ['http.headers.authorization', 'Bearer hunter2'],
  ['avro-confluent.basic-auth.user-info', 'ann:hunter2'],
  ['azblob.account.key', 'hunter2'],
  ['keyfile', '{"private_key": "hunter2"}'],
])('%s=%s is hidden in a config of any class, and in a script', (key, value) => {
  expect(shownConfig({ [key]: value })[key]).toBe('[hidden]')
  const script = (text: string) => `WITH ('topic' = 'a', '${key}' = '${text}', 'format'='json')`
  expect(withoutSecretOptions(script(value.replaceAll("'", "''")))).toBe(script('[hidden]'))
})

it('every declared password is hidden in a config, a validation and a message', () => {
  const configs = [
    ...PLUGINS.connectors.map(
      ({ className, keys }) => [{ 'connector.class': className }, '', keys] as const,
    ),
    ...PLUGINS.converters.map(
      ({ className, keys }) => [{ 'key.converter': className }, 'key.converter.', keys] as const,
    ),
  ].flatMap(([own, prefix, keys]) =>
    keys.flatMap(({ name, type }) =>
      type === 'PASSWORD' ? { ...FILE_SINK, ...own, [prefix + name]: 'hunter2' } : [],
    ),
  )
  expect(configs.length).toBeGreaterThan(10)
  const limits = { hosts: [], folders: [], dataFolders: [], variables: [], files: [] }
  for (const config of configs) {
    const { secrets } = prepare(config, {
      limits: { ...limits, lendsAwsCredentials: false },
      defaults: {},
    })
    const shown = [shownConfig(config), validationData('', config, validate(config))]
    expect(JSON.stringify([shown, makeRedactor(secrets)('hunter2 is wrong')])).not.toContain(
      'hunter',
    )
  }
})

it('a validation quotes no password of a URL', () => {
  const config = { ...FILE_SINK, 'store.url': 'https://a:hunter2@s3', topics: 'x://a:hunter2@b' }
  expect(JSON.stringify(validationData('', config, validate(config)))).not.toContain('hunter')
})

it('a reference and other values are shown, but not a key that is unknown or declared', () => {
  const open = { ...FILE_SINK, 'aws.secret.access.key': `\${env:KEY}` }
  expect(shownConfig({ ...open, 'pasword.': 'a' })).toEqual({ ...open, 'pasword.': '[hidden]' })
  const foreign = { 'connector.class': 'Other', pin: '1', 'primary.key.mode': 'record_key' }
  const declared = [{ name: 'pin', type: 'PASSWORD' }] as const
  expect(shownConfig(foreign, {}, declared)).toEqual({ ...foreign, pin: '[hidden]' })
})

it('a trace loses only its passwords', () => {
  expect(withoutPasswords('no x://a:b/@c@db/?password=d&ssl=true here\n\tat http://e/')).toBe(
    'no x://[hidden]@db/?password=[hidden]&ssl=true here\n\tat http://e/',
  )
})
