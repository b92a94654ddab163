import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { afterAll, describe, it, type TestContext, vi } from 'vitest'
import { createAcls } from '../../src/client/acls.ts'
import { createTopic } from '../../src/client/topics.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../src/security/acls/acl.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { clusterClient } from '../cluster-client.ts'
import { descendantsOf } from '../process-tree.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { callAt } from '../unit/gateways/gateway.ts'
import { Device } from '../unit/gateways/mqtt/store/device.ts'
import { isAlive } from './is-alive.ts'

const root = mkdtempSync(join(tmpdir(), 'ottla-services-'))
afterAll(() => rmSync(root, { recursive: true }))

/**
 * On SIGUSR2, the process of the services runs the code in the file `fault`. It notes the flags that
 * it gives to V8 in the file `flags`.
 */
const PRELOAD = join(root, 'faults.cjs')
writeFileSync(
  PRELOAD,
  `if (process.argv[1]?.endsWith('services-main.js')) {
    const [fs, v8] = [require('node:fs'), require('node:v8')]
    const setFlags = v8.setFlagsFromString
    process.on('SIGUSR2', () => eval(fs.readFileSync('fault', 'utf8')))
    fs.appendFileSync('flags', '')
    v8.setFlagsFromString = (flags) => (fs.appendFileSync('flags', flags), setFlags(flags))
  }`,
)

async function startNode({ onTestFinished }: TestContext, ...more: string[]) {
  const folder = mkdtempSync(join(root, 'node-'))
  const options = ['--log-level', 'debug', '-t', 't']
  const settings = [
    'listeners=PLAINTEXT://127.0.0.1:0',
    ...['http', 'mqtt', 'schema.registry', 'metrics'].map((name) => `ottla.${name}.port=0`),
    ...(more.join().includes('ottla.memory.bytes')
      ? []
      : ['ottla.services.memory.bytes=300000000']),
  ]
  const node = new OttlaProcess(
    ['serve', '--memory', ...options, ...settings.map((each) => `--set=${each}`), ...more],
    folder,
    { NODE_OPTIONS: `--require ${PRELOAD}` },
  )
  onTestFinished(() => void node.process.kill('SIGKILL'))
  const ready = JSON.parse((await node.prints(/^\{.*"msg":"ready"\}$/m))[0])
  const client = await clusterClient(ready.addresses[0], { timeoutMs: 10_000 })
  onTestFinished(() => client.close())
  const pid = () => Number([...node.stdout.matchAll(/"pid":(\d+)/g)].at(-1)?.[1])
  const text = async (url: string) => (await fetch(url)).text()
  return {
    node,
    ready,
    client,
    pid,
    flags: () => readFileSync(join(folder, 'flags'), 'utf8'),
    readiness: () => text(ready.metrics.replace('/metrics', '/readyz')),
    metric: async (name: string) =>
      Number(new RegExp(`^${name} (.*)$`, 'm').exec(await text(ready.metrics))?.[1]),
    run: (code: string) => {
      writeFileSync(join(folder, 'fault'), code)
      process.kill(pid(), 'SIGUSR2')
    },
  }
}

const portOf = (url: string) => Number(new URL(url).port)

const ENDINGS = {
  'is killed': ["process.kill(process.pid, 'SIGKILL')", /ended with SIGKILL/],
  throws: ["throw new Error('a bug')", /ended with the code 1.*Error: a bug/],
  'fills its heap': ['for (const all = []; ; ) all.push(Array(1e6).fill(0.5))', /memory/],
  'fills buffers': [
    'for (const all = []; ; ) all.length < 50 && all.push(Buffer.alloc(1e7, 1))',
    /took more memory than ottla.services.memory.bytes=300000000/,
  ],
} as const

// The tests spend their time waiting.
describe.skipIf(process.platform !== 'linux').concurrent('the process of the services', () => {
  it('may take more than half of a small node that leaves it free, but not all', async (test) => {
    const { node, metric, run } = await startNode(test, `--set=ottla.memory.bytes=${2 ** 29}`)
    const hold = (mb: number) => run(`(globalThis.all ??= []).push(Buffer.alloc(${mb}e6, 1))`)
    hold(290)
    const residentMib = async () => (await metric('ottla_services_resident_memory_bytes')) / 2 ** 20
    await test.expect.poll(residentMib, { timeout: 20_000 }).toBeGreaterThan(330)
    test.expect(await metric('ottla_services_restarts_total')).toBe(0)
    hold(200)
    await node.prints(/took more memory than ottla.services.memory.bytes=[45]\d{8}/)
  })

  it('gives its heap room beside connectors only under a limit that has it', async (test) => {
    const nodeWith = (mib: number) =>
      startNode(
        test,
        '--set=ottla.connect.port=0',
        `--set=ottla.services.memory.bytes=${mib * 2 ** 20}`,
      )
    // The first node has run for longer than the second, so it would have the room first.
    const [tight, roomy] = [await nodeWith(128), await nodeWith(512)]
    await test.expect.poll(roomy.flags, { timeout: 20_000 }).toContain('heap-growing')
    test.expect(tight.flags()).not.toContain('heap-growing')
  })

  it('collects the garbage of large bodies in a small node', async (test) => {
    const settings = [`ottla.memory.bytes=${2 ** 27}`, 'ottla.pubsub.port=0']
    const { ready, metric } = await startNode(test, ...settings.map((it) => `--set=${it}`))
    const body = { messages: [{ data: 'eHh4'.repeat(600_000) }] }
    // The topic is missing, so that the broker stores nothing.
    const publish = () =>
      callAt(ready.pubsub, 'POST', '/v1/projects/p/topics/none:publish', { body })
    for (let count = 0; count < 40; count++) test.expect((await publish()).status).toBe(404)
    test.expect(await metric('ottla_services_restarts_total')).toBe(0)
  })

  it('is started again on the same ports, with all that it has acknowledged', async (test) => {
    const { node, ready, pid, readiness, metric, run } = await startNode(test)
    const session = { clientId: 'reader', keep: 600 }
    const reader = await Device.connect(ready.mqtt, session)
    await reader.subscribe('news', 1)
    reader.socket.destroy()
    const body = { schema: '"string"' }
    const { json } = await callAt(ready.schemaRegistry, 'POST', '/subjects/s/versions', { body })
    for (const [index, [how, [code, reason]]] of Object.entries(ENDINGS).entries()) {
      await (await Device.connect(ready.mqtt)).publish('news', how, { qos: 1 })
      const before = pid()
      run(code)
      await node.prints(new RegExp(`"restarts":${index + 1},"msg":"the services run again"`))
      const errors = node.stdout.split('\n').filter((line) => line.includes('"level":"error"'))
      test.expect(errors.at(-1), how).toMatch(reason)
      test.expect(isAlive(before)).toBe(false)
      test.expect(await readiness()).toBe('ok\n')
      test.expect(await metric('ottla_services_restarts_total')).toBe(index + 1)
    }
    const back = await Device.connect(ready.mqtt, session)
    for (const how of Object.keys(ENDINGS)) {
      test.expect(String((await back.next('publish')).payload)).toBe(how)
    }
    const latest = await callAt(ready.schemaRegistry, 'GET', '/subjects/s/versions/latest')
    test.expect(latest.json).toMatchObject({ ...body, ...(json as object) })
  })

  it('shows its warnings on the standard error of the broker', async (test) => {
    const { node, run } = await startNode(test)
    let stderr = ''
    node.process.stderr?.on('data', (chunk) => {
      stderr += chunk
    })
    run("process.emitWarning('a port is taken', 'OttlaWarning')")
    await test.expect.poll(() => stderr).toContain('OttlaWarning: a port is taken')
  })

  it('holds up no client of the broker while it hangs, and is reported and replaced', async (test) => {
    const { node, ready, client, readiness, metric, run } = await startNode(test)
    test.expect(await metric('ottla_services_up')).toBe(1)
    run('Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)')
    await test.expect
      .poll(readiness)
      .toBe('not ready: the process of the services does not answer\n')
    test.expect(await metric('ottla_services_up')).toBe(0)
    test.expect(await metric('ottla_services_resident_memory_bytes')).toBeNaN()
    await createTopic(client, { name: 'meanwhile' })
    test.expect(await metric('ottla_services_restarts_total')).toBe(0)
    await node.prints(/did not answer for 15 s[\s\S]*the services run again/)
    const answer = await callAt(ready.http, 'GET', '/topics')
    test.expect(answer.json).toContain('meanwhile')
  })

  it('is tried again while its port is taken', async (test) => {
    const { node, ready, pid, readiness } = await startNode(test)
    node.process.kill('SIGSTOP')
    process.kill(pid(), 'SIGKILL')
    const other = createServer()
    // Its last thread releases the port.
    await vi.waitFor(() => once(other.listen(portOf(ready.http), '127.0.0.1'), 'listening'), 30_000)
    node.process.kill('SIGCONT')
    await test.expect
      .poll(readiness)
      .toMatch(/could not start them: .*ottla.http.port=\d+ .*in use/)
    other.close()
    await test.expect.poll(readiness).toBe('ok\n')
  })

  it.for(['runs', 'hangs', 'is suspended'])(
    'ends with kill -9 of its broker, with its workers, while it %s',
    async (how, test) => {
      const { node, ready, pid, run } = await startNode(test)
      const body = { schema: '"string"' }
      await callAt(ready.schemaRegistry, 'POST', '/subjects/s/versions', { body })
      const all = descendantsOf(node.process.pid!)
      test.expect(all.length).toBeGreaterThanOrEqual(3)
      if (how === 'is suspended') process.kill(pid(), 'SIGSTOP')
      if (how === 'hangs') {
        run("process.title = 'hangs'; for (;;);")
        await test.expect
          .poll(() => readFileSync(`/proc/${pid()}/cmdline`, 'utf8'))
          .toMatch(/^hangs/)
      }
      node.process.kill('SIGKILL')
      await test.expect.poll(() => all.filter(isAlive), { timeout: 10_000 }).toEqual([])
    },
  )

  it('lets no request pass with a right that was revoked before it', async (test) => {
    const { ready, client, pid } = await startNode(
      test,
      '--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      '--set=allow.everyone.if.no.acl.found=true',
    )
    const socket = connect(portOf(ready.http), '127.0.0.1')
    test.onTestFinished(() => void socket.destroy())
    const write = (text: string) => new Promise((resolve) => socket.write(text, resolve))
    const status = async () => String((await once(socket, 'data'))[0]).split(' ')[1]
    const head = 'POST /v1/topics/t/records HTTP/1.1\r\nhost: localhost\r\n'
    const rest = 'content-length: 1\r\n\r\nx'
    await write(head + rest)
    test.expect(await status()).toBe('200')
    // When it wakes up, this socket has been readable for longer than the channel of the broker.
    process.kill(pid(), 'SIGSTOP')
    await test.expect.poll(() => readFileSync(`/proc/${pid()}/stat`, 'utf8')).toContain(') T ')
    await write(head)
    await createAcls(client, [
      {
        ...{ principal: 'User:ANONYMOUS', host: '*', permissionType: Permission.DENY },
        ...{ resourceType: ResourceType.TOPIC, resourceName: 't' },
        ...{ operation: Operation.WRITE, patternType: PatternType.LITERAL },
      },
    ])
    await write(rest)
    process.kill(pid(), 'SIGCONT')
    test.expect(await status()).toBe('403')
  })

  it('renews the certificate of its ports', async (test) => {
    const file = join(root, 'key.pem')
    const issue = (name: string) =>
      writeFileSync(file, Object.values(selfSigned([name], Date.now())).join(''))
    issue('old')
    const { ready } = await startNode(
      test,
      ...[
        'listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
        'ottla.http.listener=SSL',
        'ssl.keystore.type=PEM',
        `ssl.keystore.location=${file}`,
        'ottla.ssl.reload.interval.ms=100',
      ].map((each) => `--set=${each}`),
    )
    const names = async () => {
      const socket = connectTls(portOf(ready.http), '127.0.0.1', { rejectUnauthorized: false })
      await once(socket, 'secureConnect')
      const { subjectaltname } = socket.getPeerCertificate()
      socket.destroy()
      return subjectaltname
    }
    test.expect(await names()).toBe('DNS:old')
    issue('new')
    await test.expect.poll(names).toBe('DNS:new')
  })

  it('stops in order when a signal reaches all processes, as that of a terminal does', async (test) => {
    const { node } = await startNode(test)
    const all = descendantsOf(node.process.pid!)
    for (const each of [...all, node.process.pid!]) process.kill(each, 'SIGINT')
    const { code, stdout } = await node.end()
    test.expect([code, stdout.match(/.*"level":"(warn|error)".*/g)]).toEqual([0, null])
    test.expect(all.filter(isAlive)).toEqual([])
  })

  it('does not keep its broker from stopping', async (test) => {
    const { node, pid } = await startNode(test)
    process.kill(pid(), 'SIGSTOP')
    node.process.kill('SIGTERM')
    const { code, stdout } = await node.end()
    test.expect(code).toBe(0)
    test.expect(stdout).toMatch(/did not answer for 5 s.*the services did not stop in order/)
    test.expect(isAlive(pid())).toBe(false)
  })
})
