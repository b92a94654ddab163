import type { MessagePort, Worker } from 'node:worker_threads'
import { bundledScript } from '../../../base/packages.ts'
import {
  type IncomingResponse,
  NetworkError,
  type OutgoingHttp,
  type OutgoingHttpOptions,
  type OutgoingRequest,
  type Timer,
} from '../../env.ts'
import { NodeClock } from '../clock.ts'
import { startBareThread, workerThreads } from '../process/thread.ts'

type Options = Omit<OutgoingHttpOptions, 'refuseAddress'>

/** A request for http-thread.ts, which posts the outcome to `port`, and then sets `done`. */
export interface Job {
  readonly options: Options
  readonly request: Omit<OutgoingRequest, 'url'> & { readonly url: string }
  readonly port: MessagePort
  readonly done: Int32Array
}

export type Outcome =
  | { status: number; contentType: string | undefined; body: Uint8Array | undefined }
  | { code: string; message: string }

/** The thread ends after this long without a request. Jest would leave one for each test file. */
const IDLE_MS = 5_000
/** The time for the thread to start, besides the time limit of the request. */
const START_MS = 10_000

let thread: Worker | undefined
let idle: Timer | undefined
let running = 0

/**
 * Sends requests from another thread, where the mocks of a test, such as msw and nock, cannot
 * intercept them. Of the headers of a response, only its content type is kept.
 */
export class ThreadedHttp implements OutgoingHttp {
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
  }

  async request(request: OutgoingRequest): Promise<IncomingResponse> {
    const { port } = this.#send(request)
    const outcome = await new Promise<Outcome | undefined>((resolve) => {
      port.once('message', resolve).once('close', () => resolve(undefined))
    })
    return finish(port, outcome)
  }

  /** Blocks this thread until the response is there. */
  requestSync(request: OutgoingRequest): IncomingResponse {
    const { port, done } = this.#send(request)
    Atomics.wait(done, 0, 0, request.timeoutMs + START_MS)
    return finish(port, workerThreads().receiveMessageOnPort(port)?.message)
  }

  /** The connections belong to the thread, which ends by itself. */
  close(): void {}

  #send(request: OutgoingRequest): Pick<Job, 'port' | 'done'> {
    const { port1, port2: port } = new (workerThreads().MessageChannel)()
    const done = new Int32Array(new SharedArrayBuffer(4))
    const url = request.url.href
    const job: Job = { options: this.#options, request: { ...request, url }, port, done }
    thread ??= startBareThread(bundledScript('http-thread.js'))
    thread.postMessage(job, [port])
    running++
    idle?.cancel()
    return { port: port1, done }
  }
}

function finish(port: MessagePort, outcome: Outcome | undefined): IncomingResponse {
  port.close()
  if (--running === 0) idle = new NodeClock().after(IDLE_MS, endThread)
  if (outcome === undefined) {
    endThread()
    throw new NetworkError('ECANCELED', 'the thread for HTTP requests has failed')
  }
  if ('code' in outcome) throw new NetworkError(outcome.code, outcome.message)
  const { status, contentType, body } = outcome
  const header = (name: string) => (name === 'content-type' ? contentType : undefined)
  return { status, header, body: body && Buffer.from(body) }
}

function endThread(): void {
  void thread?.terminate()
  thread = undefined
}
