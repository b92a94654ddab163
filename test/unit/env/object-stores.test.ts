import { randomBytes, randomUUID } from 'node:crypto'
import fs, {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { parseStoreUrl } from '../../../src/base/store-url.ts'
import { ConfigError } from '../../../src/config/config-error.ts'
import { FileCalls } from '../../../src/env/node/stores/file-calls.ts'
import { UNFINISHED } from '../../../src/env/node/stores/file-listing.ts'
import { replaceIf } from '../../../src/env/node/stores/file-replacement.ts'
import { openObjectStore } from '../../../src/env/node/stores/open-store.ts'
import { S3Store } from '../../../src/env/node/stores/s3-store.ts'
import { type ObjectStore, pagesOf } from '../../../src/env/object-store.ts'
import { refuse, S3Server } from '../../s3-server.ts'

const credentials = { accessKeyId: 'key', secretAccessKey: 's3cret' }
const text = (content: string) => Buffer.from(content)
const sourceOf = (body: Buffer) => ({
  sizeBytes: body.length,
  read: async (at: number, length: number) => body.subarray(at, at + length),
})

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-store-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

function closing<Store extends ObjectStore>(store: Store): Store {
  onTestFinished(() => store.close())
  return store
}

const inFolder = async (folder = newFolder()) =>
  closing(await openObjectStore({ url: `file:${folder}` }))
const inS3 = async ({ endpoint }: S3Server) =>
  closing(await openObjectStore({ url: 's3://bucket/a b/', endpoint, credentials }))

async function listed(store: ObjectStore, prefix: string, isShallow = false) {
  const names: string[] = []
  for await (const { objects, folders } of pagesOf(store, prefix, isShallow)) {
    names.push(...objects.map(({ key, sizeBytes }) => `${key} ${sizeBytes}`), ...folders)
  }
  return names.sort()
}

describe.each([
  ['a folder', () => inFolder()],
  ['S3', async () => inS3(await S3Server.start())],
])('a store in %s', (_, open) => {
  it('reads objects whole and by range', async () => {
    const store = await open()
    const etag = await store.write('a/b', text('hello'))
    expect(await store.read('a/b')).toEqual({ body: text('hello'), etag })
    expect(await store.readRange('a/b', 1, 2)).toEqual(text('el'))
    expect(await store.readRange('a/b', 3, 9)).toEqual(text('lo'))
    expect(await store.readRange('a/b', 5, 1)).toEqual(text(''))
    expect(await store.readRange('a/b', 1, 0)).toEqual(text(''))
    const target = text('.....')
    expect(await store.readRange('a/b', 1, 2, target)).toEqual(text('el'))
    expect(target).toEqual(text('el...'))
    expect(await store.readRange('a/b', 3, 5, target)).toEqual(text('lo'))
    expect([await store.read('a/c'), await store.readRange('x/y', 0, 1)]).toEqual([
      undefined,
      undefined,
    ])
  })

  it('lets one of several conditional writes win', async () => {
    const store = await open()
    const race = async (round: string, condition: Parameters<ObjectStore['write']>[2]) => {
      const writes = [...'abcdef'].map((each) => store.write('m', text(round + each), condition))
      const results = await Promise.allSettled(writes)
      const lost = results.flatMap((each) => ('reason' in each ? each.reason.failure : []))
      expect(lost).toEqual(Array(5).fill('condition'))
      const etag = await Promise.any(writes)
      expect((await store.read('m'))?.etag).toBe(etag)
      return etag
    }
    const ifMatch = await race('1', { ifAbsent: true })
    await race('2', { ifMatch })
    await expect(store.write('n', text(''), { ifMatch })).rejects.toHaveProperty(
      'failure',
      'condition',
    )
  })

  it('uploads in parts, and leaves nothing if the source fails', async () => {
    const store = await open()
    const body = randomBytes(9_000_000)
    await store.upload('big', sourceOf(body))
    expect((await store.read('big'))?.body.equals(body)).toBe(true)
    const read = (at: number, length: number) =>
      at === 0 ? sourceOf(body).read(at, length) : Promise.reject(new RangeError('truncated'))
    await expect(store.upload('cut', { ...sourceOf(body), read })).rejects.toThrow(RangeError)
    await store.upload('empty', sourceOf(text('')))
    expect(await listed(store, '')).toEqual(['big 9000000', 'empty 0'])
  })

  it('lists and deletes', async () => {
    const store = await open()
    for (const key of ['t/1/a', 't/1/b', 't/10/a', 't/2/x/y', 't/m', 'u'])
      await store.write(key, text('.'))
    expect(await listed(store, 't/1')).toEqual(['t/1/a 1', 't/1/b 1', 't/10/a 1'])
    expect(await listed(store, 't/', true)).toEqual(['t/1/', 't/10/', 't/2/', 't/m 1'])
    await store.delete(['t/2/x/y', 't/1/a', 'never'])
    await store.delete(['never'])
    expect(await listed(store, 't/', true)).toEqual(['t/1/', 't/10/', 't/m 1'])
    expect(await listed(store, 'nothing/')).toEqual([])
    store.close()
    await expect(store.read('u')).rejects.toHaveProperty('failure', 'unavailable')
  })
})

describe('a store in a folder', () => {
  it.runIf(process.platform !== 'win32')('syncs each folder once after a deletion', async () => {
    const store = await inFolder(newFolder())
    const keys = ['top/a/1', 'top/a/2', 'top/b/1']
    for (const key of keys) await store.write(key, text('tea'))
    const fsync = vi.spyOn(fs, 'fsync')
    onTestFinished(() => fsync.mockRestore())
    await store.delete([...keys, 'top/never/1'])
    expect(fsync).toHaveBeenCalledTimes(2)
  })

  it('breaks the lock of a suspended writer, which then cannot write', async () => {
    const folder = newFolder()
    const name = randomUUID()
    const draft = join(folder, UNFINISHED + name)
    mkdirSync(draft)
    writeFileSync(join(draft, name), 'late')
    const store = await inFolder(folder)
    const holds = async () => Boolean(await store.write('m', text('first'), { ifAbsent: true }))
    const late = replaceIf(new FileCalls('f'), { path: join(folder, 'm'), draft, name, holds })
    await expect(late).rejects.toHaveProperty('failure', 'unavailable')
    expect((await store.read('m'))?.body).toEqual(text('first'))
    expect(readdirSync(folder)).toEqual(['m'])
  })

  it('hides what killed writers have left, and removes it after a day', async () => {
    const folder = newFolder()
    const [young, old] = [randomUUID(), randomUUID()]
    for (const [name, file] of [
      [young, young],
      [old, old],
      ['lock-m', old],
    ]) {
      mkdirSync(join(folder, UNFINISHED + name))
      writeFileSync(join(folder, UNFINISHED + name, file), '')
      if (file === old) utimesSync(join(folder, UNFINISHED + name), 1, 1)
    }
    expect(await listed(await inFolder(folder), '', true)).toEqual([])
    expect(readdirSync(folder)).toEqual([UNFINISHED + young])
  })

  it('keeps links: one to a folder that it empties, and one to a missing file', async () => {
    const [folder, elsewhere] = [newFolder(), newFolder()]
    const store = await inFolder(folder)
    mkdirSync(join(folder, 'c'))
    symlinkSync(elsewhere, join(folder, 'c', 't'))
    symlinkSync(join(elsewhere, 'missing'), join(folder, 'c', 'owner'))
    await store.write('c/t/0', text(''))
    await store.delete(['c/t/0'])
    const write = store.write('c/owner', text(''), { ifAbsent: true })
    await expect(write).rejects.toThrow('is a link to a missing file')
    expect(readdirSync(join(folder, 'c')).sort()).toEqual(['owner', 't'])
  })

  it.each(['moved', 'unmounted'])('is away while its folder is %s', async (how) => {
    const parent = newFolder()
    const [folder, away] = [join(parent, 'new', 'bucket'), join(parent, 'away')]
    const [writer, reader] = [await inFolder(folder), await inFolder(folder)]
    await writer.write('c/owner', text('.'))
    await reader.read('c/owner')
    renameSync(folder, away)
    if (how === 'unmounted') mkdirSync(folder)
    for (const store of [writer, reader]) {
      const calls = [
        ...[store.read('c/owner'), store.readRange('c/t/0', 0, 1), store.list('c/')],
        ...[store.write('c/owner', text(''), { ifAbsent: true }), store.write('c/t/0', text(''))],
        store.delete(['c/owner']),
      ]
      const reason = { failure: 'unavailable', message: expect.stringContaining('is gone') }
      expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => ({ reason })))
    }
    const left = readdirSync(join(parent, 'new'), { recursive: true })
    expect(left).toEqual(how === 'moved' ? [] : ['bucket'])
    rmSync(folder, { recursive: true, force: true })
    renameSync(away, folder)
    await writer.write('c/t/0', text(''))
    expect(await listed(reader, 'c/')).toEqual(['c/owner 1', 'c/t/0 0'])
    await reader.delete(['c/owner', 'c/t/0'])
    expect(await writer.read('c/owner')).toBeUndefined()
  })

  it('continues a listing inside a folder', async () => {
    const store = await inFolder()
    for (const key of ['a/1', 'a/2', 'a.b', 'b/1']) await store.write(key, text(''))
    const { objects } = await store.list('', { page: 'a/1' })
    expect(objects.map(({ key }) => key)).toEqual(['a/2', 'b/1'])
  })

  it('refuses keys outside of it, and a path that is a file', async () => {
    const folder = newFolder()
    const store = await inFolder(folder)
    for (const key of ['../x', 'a//b', '/a', 'a\\b']) {
      await expect(store.read(key)).rejects.toThrow('cannot have the key')
    }
    await store.write('file', text(''))
    const wrong = await inFolder(join(folder, 'file'))
    await expect(wrong.write('a', text(''))).rejects.toHaveProperty('failure', 'settings')
  })
})

describe('a store in S3', () => {
  it.each([
    [404, 'NoSuchBucket', 'settings', 'the bucket does not exist'],
    [403, 'SignatureDoesNotMatch', 'settings', 'the secret key is wrong'],
    [501, 'NotImplemented', 'settings', 'no conditional writes'],
    [409, 'OperationAborted', 'unavailable', 'status 409'],
    [500, 'InternalError', 'unavailable', 'status 500'],
  ])('explains %i %s without the words of the server', async (status, code, failure, reason) => {
    const server = await S3Server.start()
    server.intercept = (_, response) => refuse(response, status, code)
    const error = await (await inS3(server))
      .write('m', text(''), { ifAbsent: true })
      .catch((e) => e)
    expect(error).toMatchObject({ failure, message: expect.stringContaining(reason) })
    expect(error.message).not.toContain('s3cret')
  })

  it.each([
    [
      403,
      'AccessDenied',
      'not authorized to perform: s3:PutObject on my-kms',
      'settings',
      'the store refuses: access is denied',
    ],
    [
      403,
      'AccessDenied',
      'not authorized to perform: kms:GenerateDataKey on',
      'settings',
      'KMS refuses kms:GenerateDataKey',
    ],
    [400, 'KMS.DisabledException', '', 'settings', 'KMS refuses its key: KMS.DisabledException'],
    [400, 'KMS.ThrottlingException', '', 'unavailable', 'KMS refuses'],
    [
      400,
      'ThrottlingException',
      'the rate at which you may call KMS.',
      'unavailable',
      'KMS refuses',
    ],
  ])('names who refuses with %i %s %s', async (status, code, words, failure, reason) => {
    const server = await S3Server.start()
    server.intercept = (_, response) => refuse(response, status, code, words)
    vi.stubEnv('AWS_MAX_ATTEMPTS', '1')
    onTestFinished(() => void vi.unstubAllEnvs())
    const error = await (await inS3(server)).write('m', text('')).catch((e) => e)
    expect(error).toMatchObject({ failure, message: expect.stringContaining(reason) })
    expect(error.message).not.toContain('s3cret')
  })

  it('checks the address of a name for a large body too', async () => {
    const { endpoint, objects } = await S3Server.start('localhost')
    const write = async (refuseAddress: () => string | undefined) => {
      const store = await openObjectStore({ url: 's3://b', endpoint, credentials, refuseAddress })
      return closing(store).write('big', Buffer.alloc(3_000_000))
    }
    await expect(write(() => 'is not allowed')).rejects.toThrow('localhost is not allowed')
    expect(objects.size).toBe(0)
    await write(() => undefined)
    expect(objects.size).toBe(1)
  })

  it('takes no other web server for an empty bucket', async () => {
    const server = await S3Server.start()
    const store = await inS3(server)
    server.intercept = (_, response) => Boolean(response.writeHead(404).end('no such page'))
    await expect(store.read('m')).rejects.toThrow('status 404')
    server.intercept = (_, response) => Boolean(response.end('<html>welcome</html>'))
    await expect(store.list('')).rejects.toThrow('does not list its objects as S3 does')
    await expect(store.readRange('m', 5, 99)).rejects.toThrow('ignores the range')
  })

  it('gives up on a response that does not come, or does not end', async () => {
    const server = await S3Server.start()
    const settings = { url: 's3://b', endpoint: server.endpoint, credentials }
    const timeouts = { silenceMs: 50, perMibMs: 0, busyMs: 0 }
    const store = closing(new S3Store(settings, { bucket: 'b', prefix: '' }, timeouts))
    server.intercept = () => true
    await expect(store.write('m', text(''))).rejects.toThrow('no response')
    server.intercept = (_, response) => response.writeHead(200, { 'content-length': 9 }).write('a')
    await expect(store.read('m')).rejects.toThrow('no response')
  })

  it('waits for a slow upload only while the store answers other calls', async () => {
    const server = await S3Server.start()
    const settings = { url: 's3://b', endpoint: server.endpoint, credentials }
    const timeouts = { silenceMs: 300, perMibMs: 100, busyMs: 0 }
    const store = closing(new S3Store(settings, { bucket: 'b', prefix: '' }, timeouts))
    let upload: (() => void) | undefined
    let probes = 0
    server.intercept = ({ method }, response) => {
      if (method === 'PUT') upload = () => response.end()
      else if (++probes === 2) upload?.()
      return method === 'PUT'
    }
    await store.write('m', Buffer.alloc(2 ** 20))
    server.intercept = () => true
    await expect(store.write('m', Buffer.alloc(2 ** 20))).rejects.toThrow('no response for 1 s')
  })

  it('uses a directory bucket on a server that takes Content-MD5', async () => {
    const server = await S3Server.start()
    const parts = ['SessionToken', 'SecretAccessKey', 'AccessKeyId'].map((it) => `<${it}>a</${it}>`)
    const session = `<Credentials>${parts.join('')}<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>`
    server.intercept = ({ url }, response) =>
      url!.includes('?session') &&
      Boolean(response.end(`<CreateSessionResult>${session}</CreateSessionResult>`))
    const url = 's3://b--use1-az4--x-s3'
    const store = closing(await openObjectStore({ url, endpoint: server.endpoint, credentials }))
    await store.write('a', Buffer.from('one'))
    expect([...server.objects.values()]).toEqual([Buffer.from('one')])
  })

  it('aborts an upload of which a part is refused', async () => {
    const server = await S3Server.start()
    server.intercept = ({ url }, response) =>
      Boolean(url?.includes('partNumber=2')) && refuse(response, 403, 'AccessDenied')
    const upload = (await inS3(server)).upload('big', sourceOf(Buffer.alloc(9_000_000)))
    await expect(upload).rejects.toThrow('access is denied')
    await expect.poll(() => server.uploads.size).toBe(0)
  })

  it('deletes one by one where the checksum of DeleteObjects is refused', async () => {
    const server = await S3Server.start()
    const store = await inS3(server)
    for (const key of 'abc') await store.write(key, text(''))
    server.intercept = ({ method }, response) =>
      method === 'POST' && refuse(response, 400, 'InvalidRequest')
    await store.delete(['a', 'b'])
    expect([...server.objects.keys()]).toEqual(['a b/c'])
  })
})

describe('the URL of a store', () => {
  it.each([
    ['s3://b', { bucket: 'b', prefix: '' }],
    ['S3://b//x/y', { bucket: 'b', prefix: 'x/y/' }],
    ['file:a%20b', { folder: 'a%20b' }],
    ['file:///a%20%C3%A4', { folder: '/a ä' }],
    ['file:///C:/a', { folder: 'C:/a' }],
    ...['s3://', 's3://k:s@b', 's3://b/..', 's3://b?region=x', 'file:', 'file://a/b', '/a'].map(
      (url) => [url, undefined] as const,
    ),
  ])('%s', (url, location) => {
    expect(parseStoreUrl(url)).toEqual(location)
  })

  it('is refused without its credentials in the message', () => {
    const { message } = new ConfigError('url', 's3://key:se/cr@et@bucket', 'is wrong', '--set')
    expect(message).toBe('--set: url=s3://[hidden]@bucket is wrong')
  })
})
