import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import type { AddressInfo } from 'node:net'

export interface Received {
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
  /** Tells connections apart. */
  readonly remotePort: number | undefined
  /** The envelope of a webhook. */
  event(): { key: string | null; value: unknown; partition: number; offset: number }
}

/** Returns a status, or undefined if it deals with the response itself. */
export type Answer = (
  request: Received,
  response: ServerResponse,
) => number | undefined | Promise<number | undefined>

/** One path of a receiver. */
export interface Hook {
  readonly url: string
  readonly requests: Received[]
  answer: Answer
  /** Resolves to all requests, as soon as there are that many. */
  received(count: number): Promise<Received[]>
  values(): unknown[]
}

export interface Receiver {
  readonly port: number
  hook(answer?: Answer): Hook
  close(): Promise<void>
}

/** Starts an HTTP server on loopback, for the caller to close. */
export async function startReceiver(tls?: { key: string; cert: string }): Promise<Receiver> {
  const hooks = new Map<string, Hook>()
  const waiting = new Set<() => void>()
  const server = tls === undefined ? createServer() : createSecureServer(tls)
  server.on('request', (request, response) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', async () => {
      const { url: path = '', headers, socket } = request
      const body = Buffer.concat(chunks)
      const event = () => JSON.parse(body.toString())
      const received = { path, headers, body, event, remotePort: socket.remotePort }
      const hook = hooks.get(path)
      hook?.requests.push(received)
      const answering = hook === undefined ? 404 : hook.answer(received, response)
      for (const check of waiting) check()
      const status = await answering
      if (status !== undefined) response.writeHead(status).end()
    })
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return {
    port,
    hook: (answer = () => 204) => {
      const path = `/hook-${hooks.size}`
      const requests: Received[] = []
      const received = (count: number) =>
        new Promise<Received[]>((resolve) => {
          const check = () => {
            if (requests.length < count) return
            waiting.delete(check)
            resolve([...requests])
          }
          waiting.add(check)
          check()
        })
      const url = `http${tls === undefined ? '' : 's'}://127.0.0.1:${port}${path}`
      const values = () => requests.map((request) => request.event().value)
      const hook = { url, requests, answer, received, values }
      hooks.set(path, hook)
      return hook
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}
