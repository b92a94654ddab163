import '../../cloud-sdks.ts'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { S3Store } from '../../../src/env/node/stores/s3-store.ts'
import { refuse, S3Server } from '../../s3-server.ts'
import { tool } from '../cli/tools/tool-run.ts'

const BODY = Buffer.from('tea')
const PATIENT = { timeout: 30_000 }

let folder: string
let server: S3Server
/** The access key of each request to the store. */
let used: string[]
/** The keys that the store refuses, and how. */
let refused: Record<string, readonly [status: number, code: string]>
/** Answers for STS and for the agent of a container. */
let source: (response: ServerResponse) => unknown

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-credentials-'))
  server = await S3Server.start()
  used = []
  refused = {}
  server.intercept = ({ url, headers }: IncomingMessage, response) => {
    if (url?.startsWith('/source')) return Boolean(source(response))
    const key = /Credential=(\w+)/.exec(headers.authorization ?? '')?.[1] ?? ''
    used.push(key)
    return key in refused && refuse(response, ...refused[key]!)
  }
  vi.stubEnv('AWS_ENDPOINT_URL_STS', `${server.endpoint}/source`)
  vi.stubEnv('AWS_MAX_ATTEMPTS', '1')
})
afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true, force: true })
})

function open(silenceMs = 30_000): S3Store {
  const settings = { url: 's3://b', endpoint: server.endpoint }
  const timeouts = { silenceMs, perMibMs: 0, busyMs: 0 }
  const store = new S3Store(settings, { bucket: 'b', prefix: '' }, timeouts)
  onTestFinished(() => store.close())
  return store
}

function setFile(variable: string, content: string): void {
  writeFileSync(join(folder, variable), content)
  vi.stubEnv(variable, join(folder, variable))
}

function setKey(id: string): void {
  const lines = ['[default]', `aws_access_key_id=${id}`, 'aws_secret_access_key=s3cret']
  setFile('AWS_SHARED_CREDENTIALS_FILE', lines.join('\n'))
}

const inAnHour = () => new Date(Date.now() + 3_600_000).toISOString()

/** Makes STS the source, and returns a function that lets it give a key. */
function useSts() {
  setFile('AWS_WEB_IDENTITY_TOKEN_FILE', 'token')
  vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::123456789012:role/ottla')
  return (id: string) => {
    const key = `<AccessKeyId>${id}</AccessKeyId><SecretAccessKey>s3cret</SecretAccessKey>`
    const all = `<Credentials>${key}<Expiration>${inAnHour()}</Expiration></Credentials>`
    const result = `<AssumeRoleWithWebIdentityResult>${all}</AssumeRoleWithWebIdentityResult>`
    source = (response) => response.end(`<Response>${result}</Response>`)
  }
}

function stsRefuses(status: number, code: string): void {
  const error = `<Error><Code>${code}</Code><Message>of s3cret</Message></Error>`
  source = (response) => response.writeHead(status).end(`<ErrorResponse>${error}</ErrorResponse>`)
}

const failing = (failure: string, reason: string) => ({
  failure,
  message: `cannot write m in s3://b at ${server.endpoint}: ${reason}`,
})

it.each([
  [400, 'ExpiredToken'],
  [400, 'InvalidToken'],
  [403, 'InvalidAccessKeyId'],
  [403, 'AccessDenied'],
])('repeats a call with the renewed key of a file after %i %s', async (status, code) => {
  setKey('FIRST')
  const store = open()
  await Promise.all([store.write('a', BODY), store.write('b', BODY)])
  setKey('SECOND')
  refused['FIRST'] = [status, code]
  await store.delete(['a', 'b'])
  await store.write('m', BODY)
  expect(used).toEqual(['FIRST', 'FIRST', 'FIRST', 'SECOND', 'SECOND'])
  expect([...server.objects.keys()]).toEqual(['m'])
})

it('waits for a file that is missing or outdated, and not for a variable', PATIENT, async () => {
  vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(folder, 'AWS_SHARED_CREDENTIALS_FILE'))
  const store = open()
  const write = () => store.write('m', BODY)
  const missing = 'no credentials come from the AWS profile default'
  await expect(write()).rejects.toMatchObject(failing('unavailable', missing))
  setKey('FIRST')
  refused['FIRST'] = [403, 'InvalidAccessKeyId']
  const unknown = 'the store refuses: the access key is unknown (InvalidAccessKeyId)'
  await expect(write()).rejects.toMatchObject(failing('unavailable', unknown))
  expect(used).toEqual(['FIRST'])
  setKey('SECOND')
  await vi.waitFor(write, PATIENT)

  vi.stubEnv('AWS_ACCESS_KEY_ID', 'FIRST')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 's3cret')
  await expect(open().write('m', BODY)).rejects.toMatchObject(failing('settings', unknown))
})

it('takes the lack of any source for a mistake', async () => {
  const reason = 'no credentials are found, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'
  await expect(open().write('m', BODY)).rejects.toMatchObject(failing('settings', reason))
})

it.each([
  [400, 'Throttling', 'unavailable'],
  [503, 'ServiceUnavailable', 'unavailable'],
  [400, 'ExpiredTokenException', 'unavailable'],
  [403, 'AccessDenied', 'settings'],
])('names STS if it answers %i %s, and asks it again', async (status, code, failure) => {
  const give = useSts()
  stsRefuses(status, code)
  const store = open()
  const reason = `STS refuses to give credentials: ${code} (status ${status})`
  await expect(store.write('m', BODY)).rejects.toMatchObject(failing(failure, reason))
  give('ROLE')
  await store.write('m', BODY)
  expect(used).toEqual(['ROLE'])
})

it('asks the source once for many refusals, and keeps its key if that fails', async () => {
  useSts()('ROLE')
  const store = open()
  await store.write('m', BODY)
  let asked = 0
  const { promise: answering, resolve: answer } = deferred()
  source = (response) => {
    asked++
    return answering.then(() => response.writeHead(503).end())
  }
  refused['ROLE'] = [403, 'AccessDenied']
  const writes = Promise.allSettled(Array.from({ length: 20 }, () => store.write('m', BODY)))
  await expect.poll(() => used.length).toBe(21)
  answer()
  expect(await writes).toMatchObject(Array(20).fill({ reason: { subject: 'source' } }))
  refused = {}
  await store.write('m', BODY)
  expect(asked).toBe(1)
})

function deferred() {
  let resolve = () => {}
  const promise = new Promise<void>((done) => {
    resolve = done
  })
  return { promise, resolve }
}

it('names a source that hangs', async () => {
  useSts()
  source = () => true
  const reason = 'no credentials come from STS with AWS_WEB_IDENTITY_TOKEN_FILE for 1 s'
  const store = open(50)
  const write = () => store.write('m', BODY).catch(String)
  await expect.poll(write).toContain(reason)
})

it('names a program that fails, without its output', { tags: 'system' }, async () => {
  const program = `"${process.execPath}" -e "throw new Error('s3cret')"`
  setFile('AWS_CONFIG_FILE', `[default]\ncredential_process=${program}`)
  const reason = 'no credentials come from the credential_process of the AWS profile default'
  await expect(open().write('m', BODY)).rejects.toMatchObject(failing('unavailable', reason))
})

it('outlasts an outage of the agent of a container', { tags: 'system', ...PATIENT }, async () => {
  vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `${server.endpoint}/source`)
  source = (response) => response.writeHead(503).end()
  const store = open()
  const reason = 'no credentials come from the agent at AWS_CONTAINER_CREDENTIALS_FULL_URI'
  await expect(store.write('m', BODY)).rejects.toMatchObject(failing('unavailable', reason))
  const key = { AccessKeyId: 'POD', SecretAccessKey: 's3cret', Token: 't', Expiration: inAnHour() }
  source = (response) => response.end(JSON.stringify(key))
  await store.write('m', BODY)
  expect(used).toEqual(['POD'])
})

it('lets a restore wait for a source that is away', { tags: 'system', ...PATIENT }, async () => {
  const give = useSts()
  const words = ['restore', 's3://b', '--endpoint', server.endpoint, '--dry-run']
  const restore = async () => (await tool(words, { whenTold: () => give('ROLE') })).stderr
  stsRefuses(503, 'ServiceUnavailable')
  expect(await restore()).toMatch(/STS refuses .*; retrying for 30 s\nottla: there is no backup/)
  stsRefuses(403, 'AccessDenied')
  expect(await restore()).toMatch(/^ottla: cannot .* STS refuses .*\(status 403\)\n$/)
})

it('reaches the store and STS directly, whatever proxy the variables name', async () => {
  const proxy = await S3Server.start()
  proxy.intercept = (_, response) => refuse(response, 502, 'Proxy')
  for (const name of ['HTTP_PROXY', 'HTTPS_PROXY', 'http_proxy']) vi.stubEnv(name, proxy.endpoint)
  useSts()('ROLE')
  await open().write('m', BODY)
  expect(used).toEqual(['ROLE'])
})

it.each([
  [{ AWS_PROFILE: 'shop' }, 'eu-west-1'],
  [{ AWS_PROFILE: 'shop', AWS_REGION: 'eu-north-1' }, 'eu-north-1'],
  [{}, 'us-east-1'],
])('with %j, requests are signed for the region %s', async (variables, region) => {
  const keys = 'aws_access_key_id=A\naws_secret_access_key=s3cret'
  setFile('AWS_CONFIG_FILE', `[default]\n${keys}\n[profile shop]\nregion=eu-west-1\n${keys}`)
  const all = { AWS_REGION: '', AWS_DEFAULT_REGION: '', ...variables }
  for (const [name, value] of Object.entries(all)) vi.stubEnv(name, value)
  const signatures: (string | undefined)[] = []
  server.intercept = ({ headers }) => signatures.push(headers.authorization) < 0
  await open().list('')
  expect(signatures).toEqual([expect.stringContaining(`/${region}/s3/`)])
})
