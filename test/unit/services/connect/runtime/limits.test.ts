import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { BrokerConfig } from '../../../../../src/config/broker-config.ts'
import { openObjectStore } from '../../../../../src/env/node/stores/open-store.ts'
import { refusePath } from '../../../../../src/services/connect/runtime/limits/folders.ts'
import { AllowedHosts } from '../../../../../src/services/connect/runtime/limits/hosts.ts'
import { limitsOf } from '../../../../../src/services/connect/runtime/limits/limits.ts'
import { makeRedactor } from '../../../../../src/services/connect/runtime/limits/redact.ts'
import { resolve } from '../../../../../src/services/connect/runtime/limits/references.ts'
import { guardedStores } from '../../../../../src/services/connect/runtime/worker/guarded-stores.ts'

const root = mkdtempSync(join(tmpdir(), 'ottla-limits-'))
const lake = join(root, 'lake')
mkdirSync(lake)
symlinkSync(root, join(lake, 'out'))
symlinkSync(join(root, 'later'), join(lake, 'dangling'))
symlinkSync(join(lake, 'circle'), join(lake, 'circle'))
symlinkSync(lake, join(root, 'in'))
symlinkSync('out/..', join(lake, 'above'))
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(root, { recursive: true })
})

function limitsWith(settings: Record<string, string>, host = '127.0.0.1') {
  const all = Object.entries({ listeners: 'PLAINTEXT://127.0.0.1:0', ...settings })
  const config = new BrokerConfig(all.map(([key, value]) => ({ key, value, source: 'test' })))
  return limitsOf(config, host, false)
}

describe('the limits of connectors', () => {
  it('are wide only where all ports are on loopback, and until the operator sets them', () => {
    expect(limitsWith({})).toMatchObject({
      hosts: ['public', 'private', 'loopback'],
      folders: null,
    })
    const narrow = { hosts: ['public'], folders: [], variables: [], lendsAwsCredentials: false }
    expect(limitsWith({}, '0.0.0.0')).toMatchObject(narrow)
    expect(limitsWith({}, '')).toMatchObject(narrow)
    expect(limitsWith({ listeners: 'PLAINTEXT://10.0.0.1:0' })).toMatchObject(narrow)
    expect(limitsWith({ 'ottla.connect.allowed.hosts': 'db' }).hosts).toEqual(['db'])
  })

  it('allow hosts by kind, network or name, and link-local ones never', () => {
    const hosts = new AllowedHosts([
      '10.1.0.0/16',
      'DB',
      '*.corp.example',
      'public',
      '169.254.0.0/16',
    ])
    const allows = (host: string, address: string) => !hosts.refuseAddress(host, address)
    expect([
      allows('a', '10.1.2.3'),
      allows('db.', '10.2.0.1'),
      allows('a.corp.example', '::1'),
      allows('a', '8.8.8.8'),
    ]).not.toContain(false)
    expect([
      ...[allows('a', '10.2.0.1'), allows('acorp.example', '10.2.0.1'), allows('public', '::1')],
      ...[
        allows('db', '169.254.169.254'),
        allows('db', '::ffff:169.254.0.1'),
        allows('db', '0.0.0.0'),
      ],
    ]).not.toContain(true)
    expect(new AllowedHosts(['private']).refuseAddress('a', '8.8.8.8')).toMatch(
      'is a public address',
    )
    expect(['LocalHost', '[::1]', 'other'].map((host) => hosts.refuseHost(host))).toEqual([
      expect.stringContaining('ottla.connect.allowed.hosts'),
      expect.stringContaining('is a loopback address'),
      undefined,
    ])
  })

  it('follow links and dots, and keep out of the data of the broker', () => {
    const limits = { folders: [lake], dataFolders: [join(lake, 'data')] }
    const allows = (path: string) => refusePath(limits, `${root}/${path}`) === undefined
    expect(['lake', 'lake/new/deeper', 'in/a', 'lake/..a'].filter(allows)).toHaveLength(4)
    const outside = [
      'lake2',
      'lake/..',
      'lake/out/a',
      'lake/dangling/a',
      'lake/circle',
      'lake/above/a',
      'in/data/a',
    ]
    expect(outside.filter(allows)).toEqual([])
  })

  it('hold for each object of a store, and lend no credentials', async () => {
    const open = guardedStores(
      openObjectStore,
      limitsWith({ 'ottla.connect.allowed.folders': lake }),
    )
    const store = await open({ url: `file:${lake}` })
    await store.write('a/b', Buffer.from('in'))
    expect((await store.read('a/b'))?.body.toString()).toBe('in')
    await expect(store.write('out/b', Buffer.from('out'))).rejects.toThrow('allowed.folders')
    await expect(open({ url: `file:${root}` })).rejects.toThrow('allowed.folders')
    await expect(open({ url: 's3://bucket', endpoint: 'http://127.0.0.1:0' })).rejects.toThrow(
      'lend.aws',
    )
    store.close()
  })
})

describe('references', () => {
  const reference = (text: string) => `\${${text}}`
  const file = join(lake, 'db.properties')
  const allowed = { variables: ['PG_*'], files: [lake] }

  it.each([
    ['UTF-8', Buffer.from('password=pä$&ss')],
    ['UTF-8 with a mark and CRLF', Buffer.from('\ufeffpassword = pä$&ss \r\n')],
    ['UTF-16', Buffer.from('\ufeffpassword=pä$&ss\r\n', 'utf16le')],
  ])('stand for variables, and for keys of a file in %s', (_, bytes) => {
    vi.stubEnv('PG_USER', 'ann')
    writeFileSync(file, bytes)
    const url = `${reference('env:PG_USER')}:${reference(`file:${file}:password`)}/${reference('topic')}`
    const { config, secrets } = resolve({ url }, allowed)
    expect(config).toEqual({ url: `ann:pä$&ss/${reference('topic')}` })
    expect(makeRedactor(secrets)(`${config['url']}`)).toBe(url)
    expect(makeRedactor(secrets)('p%C3%A4%24%26ss')).toBe(reference(`file:${file}:password`))
  })

  it.each([
    ['env:PATH', 'allowed.variables'],
    ['env:PG_NONE', 'no such variable'],
    [`file:${lake}/out/other:a`, 'allowed.files'],
    [`file:${lake}:a`, 'not a regular file'],
    ['vault:a:b', 'only providers'],
  ])('refuse %s', (text, cause) => {
    const { problems } = resolve({ key: reference(text) }, allowed)
    expect(problems).toEqual([{ key: 'key', message: expect.stringContaining(cause) }])
  })
})
