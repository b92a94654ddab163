import { once } from 'node:events'
import net from 'node:net'
import { onTestFinished } from 'vitest'
import type { HttpLimits, HttpListenOptions, TlsServerSettings } from '../../../src/env/env.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'

const LIMITS: HttpLimits = {
  maxConnections: 256,
  maxConnectionsPerAddress: 192,
  maxHeaderBytes: 4096,
  receiveTimeoutMs: 60_000,
  receiveIdleMs: 60_000,
  sendTimeoutMs: 60_000,
}

const server = selfSigned(['localhost', '127.0.0.1'], Date.now())
export const ann = selfSigned(['ann'], Date.now())
export const TLS: TlsServerSettings = {
  identity: { privateKey: server.privateKey, certificateChain: server.certificate },
  trusted: ann.certificate,
  protocols: ['TLSv1.2', 'TLSv1.3'],
  cipherSuites: [],
  clientAuth: 'requested',
}
export const AS_ANN = { ca: server.certificate, key: ann.privateKey, cert: ann.certificate }

export type PortOptions = Partial<Omit<HttpListenOptions, 'limits'>> & {
  readonly limits?: Partial<HttpLimits>
}

/** A port for one test. By default it answers with the version of HTTP. */
export async function openPort({ limits, ...options }: PortOptions) {
  const failures: unknown[] = []
  const listener = await nodeHttp.listen({
    host: '127.0.0.1',
    port: 0,
    limits: { ...LIMITS, ...limits },
    respond: async ({ isHttp2 }) => ({ status: 200, headers: {}, body: isHttp2 ? 'two' : 'one' }),
    failed: (error) => failures.push(error),
    ...options,
  })
  onTestFinished(() => listener.close())
  const connect = async () => {
    // A refused connection may end with a reset.
    const socket = net.connect(listener.port, '127.0.0.1').on('error', () => undefined)
    onTestFinished(() => void socket.destroy())
    await once(socket, 'connect')
    return socket
  }
  return { listener, port: listener.port, failures, connect }
}

/** Unlike `once`, does not reject for an error before it. */
export function closing(emitter: NodeJS.EventEmitter): Promise<void> {
  return new Promise((resolve) => emitter.once('close', () => resolve()))
}
