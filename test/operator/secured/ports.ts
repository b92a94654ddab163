// Tries every port on which the processes of a node listen.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { readlink } from 'node:fs/promises'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { authenticate } from '../../../src/security/sasl/sasl-client.ts'
import { descendantsOf } from '../../process-tree.ts'
import { requestFrame, responseIn } from '../../raw-client.ts'
import type { Machine } from './site.ts'

export interface Credentials {
  readonly login?: { readonly username: string; readonly password: string }
  /** A key and its certificate. */
  readonly pem?: string
}

export const ADMIN = { login: { username: 'admin', password: 'ADMIN_PASSWORD' } }
const HTTP_PATHS = { 8080: '/api/topics', 8081: '/subjects', 8082: '/topics', 9308: '/metrics' }
const LISTEN = '0A'

/** Asks the kernel, and not the node. */
async function listeningPorts(pid: number): Promise<number[]> {
  const paths = [pid, ...descendantsOf(pid)].flatMap((each) =>
    readdirSync(`/proc/${each}/fd`).map((fd) => `/proc/${each}/fd/${fd}`),
  )
  // A descriptor may be closed meanwhile.
  const links = await Promise.all(paths.map((path) => readlink(path).catch(String)))
  return readdirSync('/proc/net')
    .filter((name) => /^tcp6?$/.test(name))
    .flatMap((name) => readFileSync(`/proc/net/${name}`, 'utf8').split('\n'))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[3] === LISTEN && links.includes(`socket:[${fields[9]}]`))
    .map(([, local]) => Number.parseInt(local.split(':')[1], 16))
}

/** Resolves to true if a request gets any answer, after the login if there is one. */
async function servesKafka(socket: net.Socket, { login }: Credentials): Promise<boolean> {
  const chunks = socket[Symbol.asyncIterator]()
  const send = async (name, request) => {
    socket.write(requestFrame(name, 1, 0, request))
    let bytes = Buffer.alloc(0)
    while (bytes.length < 4 || bytes.length < 4 + bytes.readUInt32BE()) {
      bytes = Buffer.concat([bytes, (await chunks.next()).value])
    }
    return responseIn(name, 1, bytes.subarray(4))
  }
  const sasl = {
    handshake: (mechanism) => send('SaslHandshake', { mechanism }),
    authenticate: (authBytes) => send('SaslAuthenticate', { authBytes }),
  }
  try {
    if (login) await authenticate({ mechanism: 'SCRAM-SHA-512', ...login }, sasl, new NodeRandom())
    await send('DescribeCluster', { includeClusterAuthorizedOperations: false })
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}

function letsIn(
  host: string,
  port: number,
  ca: string,
  credentials: Credentials,
): Promise<boolean> {
  const { pem, login } = credentials
  const options = { host, port, ca, key: pem, cert: pem }
  const path = HTTP_PATHS[port]
  if (path === undefined) return servesKafka(tls.connect(options), credentials)
  const auth = login && `${login.username}:${login.password}`
  return new Promise((resolve, reject) => {
    https
      .get({ ...options, path, auth, agent: false }, (it) =>
        resolve(it.resume().statusCode !== 401),
      )
      .on('error', reject)
  })
}

/** Each port is in the banner, serves the administrator or a node, and refuses all of `revoked`. */
export async function checkPorts(machine: Machine, ca: string, revoked: readonly Credentials[]) {
  const { host, folder, log } = machine
  const ready = log.split('\n').find((line) => line.includes('"msg":"ready"'))!
  const ports = await listeningPorts(machine.process!.pid)
  const who = Object.values(JSON.parse(ready).access)
  assert.equal(ports.length, who.length, `${ports} are not the ports of ${ready}`)
  assert.doesNotMatch(`${who} ${log}`, /anybody|port is open|keys are|this node's password/)
  const node = { pem: readFileSync(`${folder}/${host}.pem`, 'utf8') }
  for (const port of ports) {
    const lets = (credentials: Credentials) => letsIn(host, port, ca, credentials)
    assert(ready.includes(`${host}:${port}`), `the banner lacks ${port}`)
    assert((await lets(ADMIN)) || (await lets(node)), `${port} serves nobody`)
    assert(!(await servesKafka(net.connect(port, host), {})), `${port} serves without TLS`)
    for (const each of [{}, ...revoked]) {
      assert(!(await lets(each)), `${port} lets in ${JSON.stringify(each)}`)
    }
  }
}
