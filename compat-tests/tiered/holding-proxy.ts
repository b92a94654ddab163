import { once } from 'node:events'
import { createServer, request as send } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { within } from '../servers/until.ts'

export interface HeldWrite {
  readonly path: string
  /** Passes the request on, even if its sender has gone. Resolves to the status. */
  release(): Promise<number>
}

/** Stands before an S3 server, and holds up a write until a test lets it pass. */
export class HoldingProxy {
  readonly #server
  #wanted: { pattern: RegExp; held: (write: HeldWrite) => void } | undefined

  constructor(target: string) {
    this.#server = createServer(async (request, response) => {
      const { method, url: path = '', headers } = request
      const body = await buffer(request).catch(() => undefined)
      if (body === undefined) return
      const release = () =>
        new Promise<number>((resolve) => {
          const passed = send(target, { method, path, headers, agent: false }, (answer) => {
            resolve(answer.statusCode ?? 0)
            answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers))
          })
          passed.on('error', () => {
            resolve(0)
            response.destroy()
          })
          passed.end(body)
        })
      const wanted = this.#wanted
      if (method !== 'PUT' || !wanted?.pattern.test(path)) return void release()
      this.#wanted = undefined
      wanted.held({ path, release })
    })
  }

  /** Resolves to its endpoint. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  hold(pattern: RegExp): Promise<HeldWrite> {
    const write = new Promise<HeldWrite>((held) => {
      this.#wanted = { pattern, held }
    })
    return within(`a write of ${pattern}`, write)
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }
}
