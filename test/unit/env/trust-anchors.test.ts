import { generateKeyPairSync } from 'node:crypto'
import tls from 'node:tls'
import forge from 'node-forge'
import { expect, it, onTestFinished } from 'vitest'
import type { Listener, Socket, TlsIdentity, TlsServerSettings } from '../../../src/env/env.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { readPem, trustedOf } from '../../../src/security/key-store.ts'
import { openPort, TLS } from './http-ports.ts'

interface Issued extends TlsIdentity {
  readonly name: string
  readonly certificate: string
}

const HOST = '127.0.0.1'

function issue(name: string, issuer?: Issued, cA = false): Issued {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const made = forge.pki.createCertificate()
  made.publicKey = forge.pki.publicKeyFromPem(publicKey)
  made.serialNumber = Buffer.from(name).toString('hex')
  made.validity.notAfter.setTime(Date.now() + 86_400_000)
  made.setSubject([{ name: 'commonName', value: name }])
  made.setIssuer([{ name: 'commonName', value: issuer?.name ?? name }])
  made.setExtensions([
    { name: 'basicConstraints', cA },
    { name: 'subjectAltName', altNames: [{ type: 7, ip: HOST }] },
  ])
  made.sign(forge.pki.privateKeyFromPem(issuer?.privateKey ?? privateKey), forge.md.sha256.create())
  const certificate = forge.pki.certificateToPem(made)
  const certificateChain = certificate + (issuer?.certificateChain ?? '')
  return { name, privateKey, certificate, certificateChain }
}

const root = issue('root', undefined, true)
const [issuing, sibling] = [issue('issuing', root, true), issue('sibling', root, true)]
const [shop, till] = [issue('shop', issuing), issue('till', issuing)]
const PEERS = [shop, till, issue('stranger', sibling), issue('signed by a leaf', shop)]
const ofKeyStore = (chain: string) => trustedOf(readPem(shop.privateKey + chain, null))
/** The certificates of a trust store, and which of `PEERS` it admits. */
const STORES = [
  [issuing.certificate, [true, true, false, false]],
  [shop.certificate, [true, false, false, false]],
  [root.certificate, [true, true, true, false]],
  [ofKeyStore(shop.certificate + issuing.certificate), [true, false, false, false]],
  [ofKeyStore(shop.certificateChain), [true, true, true, false]],
] as const
const network = new NodeNetwork({ logger: quietLogger })

function answer(socket: Socket): void {
  const ignore = () => undefined
  const received = () => socket.write([Buffer.from('hello')])
  socket.start({ readTarget: () => Buffer.alloc(100), received, drained: ignore, closed: ignore })
}

function isServed(port: number, { privateKey: key, certificateChain: cert }: Issued) {
  return new Promise<boolean>((resolve) => {
    const socket = tls.connect({ host: HOST, port, ca: root.certificate, key, cert })
    socket.on('error', () => undefined).on('close', () => resolve(false))
    socket.on('data', () => resolve(socket.destroy().bytesRead > 0))
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
  })
}

it.each<[string, (tls: TlsServerSettings) => Promise<Listener>]>([
  ['listener', (tls) => network.listen(HOST, 0, answer, tls)],
  ['HTTPS port', async (tls) => (await openPort({ tls })).listener],
  ['shared port', async (tls) => (await openPort({ tls, http2: true })).listener],
])('each trusted certificate is an anchor for a %s, also after a renewal', async (_, open) => {
  let listener: Listener | undefined
  onTestFinished(() => listener?.close())
  for (const [trusted, admitted] of STORES) {
    const settings: TlsServerSettings = { ...TLS, identity: till, clientAuth: 'required', trusted }
    listener?.renewTls(settings)
    listener ??= await open(settings)
    const { port } = listener
    expect(await Promise.all(PEERS.map((peer) => isServed(port, peer)))).toEqual(admitted)
  }
})

it('each trusted certificate is an anchor for clients of Kafka and of HTTP', async () => {
  const ports = await Promise.all(PEERS.map((identity) => openPort({ tls: { ...TLS, identity } })))
  const reached = async (reach: (port: number) => Promise<unknown>) => {
    const results = await Promise.allSettled(ports.map(({ port }) => reach(port)))
    return results.map(({ status }) => status === 'fulfilled')
  }
  for (const [trusted, admitted] of STORES) {
    const settings = { ...TLS, identity: undefined, trusted, serverName: HOST }
    const connect = async (port: number) => (await network.connect(HOST, port, settings)).destroy()
    expect(await reached(connect)).toEqual(admitted)
    const http = await nodeHttp.client({ trusted })
    onTestFinished(() => http.close())
    const request = {
      method: 'GET',
      headers: {},
      timeoutMs: 30_000,
      body: Buffer.alloc(0),
      maxBytes: 100,
    }
    const get = (port: number) =>
      http.request({ url: new URL(`https://${HOST}:${port}`), ...request })
    expect(await reached(get)).toEqual(admitted)
  }
})
