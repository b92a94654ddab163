// Tries every port on which a node listens as a stranger, who has no password and no certificate.
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { connect as connectTls } from 'node:tls'
import { generate } from 'mqtt-packet'
import { describe, expect, it, onTestFinished } from 'vitest'
import { SERVICES, type Service } from '../../src/launch/table.ts'
import { selfSigned } from '../../src/security/self-signed.ts'
import { descendantsOf } from '../process-tree.ts'
import { requestFrame } from '../raw-client.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import type { OpenPort } from './node.ts'

/** Probes, metrics, and what is the same on every node. */
const FOR_ANYBODY =
  /^GET \/(livez|readyz(\/caught-up)?|healthz|health|metrics|v1\/status\/ready|openapi\.json)$/
/** These greet anybody at `GET /`, where their clients look whether they are up. */
const GREETING = ['the HTTP gateway', 'the Pub/Sub gateway']
/** With 426, a port asks for a WebSocket, in which doors.test.ts tries the login. */
const REFUSALS = ['401', '403', '426']
const CORRELATION_ID = 0x4f_54_54_4c

describe.runIf(process.platform === 'linux')('a caller without a login', () => {
  it('is served by each service of an open node, so the tries work', async () => {
    const { served, portsOfServices } = await tryAll(SERVICES, [])
    const open = new Set(served.map((line) => Number.parseInt(line, 10)))
    // Event Hubs always asks for a key.
    const shut = portsOfServices.filter(([, port]) => !open.has(port)).map(([name]) => name)
    expect(shut).toEqual(['eventhubs'])
    expect(served.join()).toMatch(/Kafka.*POST \/v1\/test\/reset|POST \/v1\/test\/reset.*Kafka/)
  }, 120_000)

  it.for([
    ['a node with SASL', ['--user=ann:secret']],
    ['a node with SASL and TLS', ['--user=ann:secret', '--tls']],
    ['a cluster with SASL', ['--user=ann:secret', '--nodes=3']],
  ] as const)('gets nothing from %s', { timeout: 120_000 }, async ([, options]) => {
    expect((await tryAll(SERVICES, options)).served).toEqual([])
  })

  it('gets nothing from a node with mutual TLS', async () => {
    const { certificate, privateKey } = await selfSigned(['127.0.0.1'], Date.now())
    const options = Object.entries({
      listeners: 'SSL://127.0.0.1:0',
      'ssl.client.auth': 'required',
      'ssl.keystore.key': privateKey,
      'ssl.keystore.certificate.chain': certificate,
      'ssl.truststore.certificates': certificate,
    }).map((pair) => `--set=${pair.join('=')}`)
    // Event Hubs does not start on such a listener.
    const services = SERVICES.filter(({ name }) => name !== 'eventhubs')
    expect((await tryAll(services, options)).served).toEqual([])
  }, 120_000)
})

/** Starts the nodes, and resolves to a line for each request that was not refused. */
async function tryAll(services: readonly Service[], options: readonly string[]) {
  const all = [
    `--with=${services.map(({ name }) => name)}`,
    '--write',
    '--set=ottla.metrics.port=0',
  ]
  const hold = ['--', 'sh', '-c', 'env; echo started; cat']
  const argv = ['run', '--admin-port=0', '--log-level=debug', ...all, ...options, ...hold]
  const run = new OttlaProcess(argv, tmpdir())
  let log = ''
  for (const stream of [run.process.stdout, run.process.stderr]) {
    stream?.on('data', (chunk) => (log += chunk))
  }
  onTestFinished(async () => {
    run.process.stdin?.end()
    await run.end()
  })
  await run.prints(/^started$/m)
  const ports = portsOf(run.process.pid!)
  const portsOfServices = services.map(({ name, urlVariable }) => {
    const address = run.stdout.split('\n').find((line) => line.startsWith(`${urlVariable}=`))
    return [name, Number(address?.split(':').at(-1))] as const
  })
  expect(ports).toEqual(expect.arrayContaining(portsOfServices.map(([, port]) => port)))
  const lines = log.match(/^\{.*"an HTTP port is open"\}$/gm) ?? []
  const httpPorts: OpenPort[] = lines.map((line) => JSON.parse(line))
  const served = []
  for (const port of ports) {
    const known = httpPorts.find(({ url }) => url.endsWith(`:${port}`))
    const routes = known?.routes.filter((it) => it !== 'GET /' || !GREETING.includes(known.api))
    for (const hasTls of [false, true]) {
      const found = await servedAt(port, hasTls, routes)
      served.push(...found.map((what) => `${port} ${known?.api ?? ''}: ${what}`))
    }
  }
  return { served, portsOfServices }
}

/** Without `routes`, the port is not known to speak HTTP, and any error counts as a refusal. */
async function servedAt(port: number, hasTls: boolean, routes: readonly string[] | undefined) {
  const send = (bytes: Buffer | string) => exchange(port, hasTls, bytes)
  const served = []
  const metadata = await send(requestFrame('Metadata', 1, CORRELATION_ID, { topics: null }))
  if (metadata.length >= 8 && metadata.readInt32BE(4) === CORRELATION_ID) served.push('Kafka')
  const connack = await send(generate({ cmd: 'connect', clientId: 'stranger' }))
  if (connack.equals(generate({ cmd: 'connack', returnCode: 0, sessionPresent: false }))) {
    served.push('MQTT')
  }
  for (const route of (routes ?? ['GET /']).filter((it) => !FOR_ANYBODY.test(it))) {
    const request = route
      .replace(' *path', ' /')
      .replace(
        '/*path',
        `/v1/projects/p/topics/orders${route.startsWith('POST') ? ':publish' : ''}`,
      )
      .replace(/\/[:*]\w+/g, '/1')
    const headers = [
      `host: 127.0.0.1:${port}`,
      `content-type: application/${route === 'POST *path' ? 'x-amz-json-1.1' : 'json'}`,
      'content-length: 2',
      'x-amz-target: Kinesis_20131202.ListStreams',
    ]
    const answer = String(await send(`${request} HTTP/1.1\r\n${headers.join('\r\n')}\r\n\r\n{}`))
    const status = /^HTTP\/1.1 (\d+)/.exec(answer)?.[1]
    const isRefused = routes ? REFUSALS.includes(status ?? '') : !status?.startsWith('2')
    // Kinesis refuses with 400, as AWS does.
    if (answer.includes('MissingAuthenticationToken')) continue
    if (status !== undefined && !isRefused) served.push(`${route} ${status}`)
  }
  return served
}

/** Resolves to the first bytes of the answer, or to none if the port closes the connection. */
function exchange(port: number, hasTls: boolean, bytes: Buffer | string): Promise<Buffer> {
  const place = { host: '127.0.0.1', port }
  const socket = hasTls ? connectTls({ ...place, rejectUnauthorized: false }) : connect(place)
  const answer = Promise.withResolvers<Buffer>()
  socket.on('data', answer.resolve)
  for (const event of ['error', 'close']) socket.on(event, () => answer.resolve(Buffer.alloc(0)))
  // A port may take bytes of another protocol for the start of a request, and wait for the rest.
  socket.setTimeout(2_000, () => socket.destroy())
  socket.write(bytes)
  return answer.promise.finally(() => socket.destroy())
}

/** Returns the TCP ports on which a process or one of its descendants listens. */
function portsOf(pid: number): number[] {
  const files = [pid, ...descendantsOf(pid)].flatMap((each) =>
    readdirSync(`/proc/${each}/fd`).flatMap((fd) => {
      try {
        return readlinkSync(`/proc/${each}/fd/${fd}`)
      } catch {
        // The file has just been closed.
        return []
      }
    }),
  )
  const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n')
  return rows.flatMap((row) => {
    const [, local = '', , state, , , , , , inode] = row.trim().split(/\s+/)
    const isListening = state === '0A' && files.includes(`socket:[${inode}]`)
    return isListening ? Number.parseInt(local.split(':')[1]!, 16) : []
  })
}
