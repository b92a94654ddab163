import {
  type Clock,
  type Http,
  type HttpListenOptions,
  type IncomingResponse,
  type Network,
  NetworkError,
  type OutgoingHttp,
  type OutgoingRequest,
  type Socket,
} from '../../../src/env/env.ts'
import { noHttp } from '../../no-http.ts'

/** A request or a response. Bodies have a character for each byte. */
interface Message {
  readonly method?: string
  readonly url?: string
  readonly status?: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

const target = Buffer.allocUnsafe(64 * 1024)

/**
 * HTTP on the simulated network, with its delays, resets and partitions. Each request has a
 * connection of its own, and a message is a line of JSON. A port with another protocol serves only
 * that one.
 */
export function simHttp(network: Network, clock: Clock): Http {
  return {
    get: noHttp.get,
    client: async () => httpClient(network, clock),
    listen: async (options) => {
      const accept = options.otherProtocol ?? ((socket: Socket) => serve(socket, options))
      const listener = await network.listen(options.host, options.port, accept)
      return { address: options.host, ...listener }
    },
  }
}

/** Answers the request of one connection. */
export function serve(
  socket: Socket,
  { respond, failed }: Pick<HttpListenOptions, 'respond' | 'failed'>,
): void {
  let waiting: (() => void)[] | undefined = []
  const close = () => {
    const all = waiting ?? []
    waiting = undefined
    for (const run of all) run()
  }
  const answer = async ({ method = '', url = '', headers, body }: Message) => {
    const { pathname, searchParams } = new URL(url)
    const response = await respond({
      method,
      path: pathname,
      query: searchParams,
      isHttp2: false,
      header: (name) => headers[name],
      rawHeaders: Object.entries(headers).flat(),
      certificate: undefined,
      remoteAddress: socket.addresses.remoteAddress,
      body: bodyOf(Buffer.from(body, 'latin1')),
      isComplete: true,
      onClose: (run) => (waiting === undefined ? run() : void waiting.push(run)),
    })
    if (response.stream !== undefined) throw new Error('the simulated HTTP has no streams')
    const bytes = await bytesOf(response.body)
    send(socket, {
      status: response.status,
      headers: response.headers,
      body: bytes.toString('latin1'),
    })
    socket.end()
    close()
  }
  receive(socket, (request) => void answer(request).catch(failed), close)
}

export function httpClient(network: Network, clock: Clock): OutgoingHttp {
  const running = new Set<(error: Error) => void>()
  const cancelled = () => new NetworkError('ECANCELED', 'the client is closed')
  let isClosed = false
  const request = ({ method, url, headers, body, timeoutMs }: OutgoingRequest) =>
    new Promise<IncomingResponse>((resolve, reject) => {
      if (isClosed) throw cancelled()
      let connection: Socket | undefined
      const end = (error: Error) => {
        running.delete(end)
        timer.cancel()
        reject(error)
        connection?.destroy()
      }
      const timer = clock.after(timeoutMs, () => end(new NetworkError('ETIMEDOUT', 'no response')))
      running.add(end)
      const answered = ({ status = 0, headers, body }: Message) =>
        resolve({ status, header: (name) => headers[name], body: Buffer.from(body, 'latin1') })
      network.connect(url.hostname, Number(url.port)).then((socket) => {
        if (!running.has(end)) return socket.destroy()
        connection = socket
        receive(socket, answered, () => end(new NetworkError('ECONNRESET', 'no response')))
        const all = { host: url.host, 'content-length': String(body.length), ...headers }
        send(socket, { method, url: url.href, headers: all, body: body.toString('latin1') })
      }, end)
    })
  const close = () => {
    isClosed = true
    for (const end of running) end(cancelled())
  }
  return { request, close }
}

export async function* bodyOf(bytes: Buffer): AsyncIterable<Buffer> {
  if (bytes.length > 0) yield bytes
}

export async function bytesOf(
  body: string | Buffer | AsyncIterable<string | Buffer>,
): Promise<Buffer> {
  if (typeof body === 'string' || Buffer.isBuffer(body)) return Buffer.from(body)
  const chunks: Buffer[] = []
  for await (const chunk of body) chunks.push(Buffer.from(chunk))
  return Buffer.concat(chunks)
}

/** Starts to read a socket. `arrived` may keep the bytes. */
export function read(socket: Socket, arrived: (bytes: Buffer) => void, closed: () => void): void {
  socket.start({
    readTarget: () => target,
    received: (length) => arrived(Buffer.from(target.subarray(0, length))),
    drained: () => undefined,
    closed,
  })
}

function send(socket: Socket, message: Message): void {
  socket.write([Buffer.from(`${JSON.stringify(message)}\n`, 'latin1')])
}

function receive(socket: Socket, arrived: (message: Message) => void, closed: () => void): void {
  let line = ''
  const add = (bytes: Buffer) => {
    line += bytes.toString('latin1')
    if (line.endsWith('\n')) arrived(JSON.parse(line))
  }
  read(socket, add, closed)
}
