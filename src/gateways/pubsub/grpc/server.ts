import type { Clock, HttpRequest, HttpResponse } from '../../../env/env.ts'
import { Gunzip } from '../../../http/gunzip.ts'
import type { Calls, OpenCall } from '../calls.ts'
import { decode } from '../messages/decode.ts'
import type { Method } from '../methods.ts'
import { StatusError } from '../status.ts'
import { FrameReader, type FrameResources, frameOf, MAX_MESSAGE_BYTES } from './frames.ts'
import { RequestMemory } from './request-memory.ts'
import { HEADERS, OK, statusResponse } from './status-headers.ts'
import { StreamingCall } from './streaming-call.ts'
import { deadlineExceeded, timeoutMsOf } from './timeout.ts'

const CONTENT_TYPE = /^application\/grpc(\+proto)?(;|$)/

export function isGrpc(request: HttpRequest): boolean {
  return request.isHttp2 && CONTENT_TYPE.test(request.header('content-type') ?? '')
}

/** Serves a table of methods by gRPC. */
export class GrpcServer {
  /** The key is the method's path, `/SERVICE/NAME`. */
  readonly #methods: ReadonlyMap<string, Method>
  readonly #calls: Calls
  readonly #resources: FrameResources

  constructor(methods: readonly Method[], calls: Calls, clock: Clock) {
    this.#methods = new Map(methods.map((method) => [`/${method.service}/${method.name}`, method]))
    this.#calls = calls
    this.#resources = { memory: new RequestMemory(clock), gunzip: new Gunzip(MAX_MESSAGE_BYTES) }
  }

  async serve(request: HttpRequest): Promise<HttpResponse> {
    try {
      const method = request.method === 'POST' ? this.#methods.get(request.path) : undefined
      if (method === undefined || method.kind === 'refused') {
        const reason = method?.reason ?? `Method not found: ${request.path.slice(1)}`
        throw new StatusError('UNIMPLEMENTED', reason)
      }
      const timeoutMs = timeoutMsOf(request.header('grpc-timeout'))
      const kind = method.kind === 'streaming' ? 'streams' : 'calls'
      const call = await this.#calls.begin(request, timeoutMs, kind)
      const reader = new FrameReader(request, this.#resources, call.client)
      if (method.kind === 'streaming') {
        return new StreamingCall({ method, request, reader, call, calls: this.#calls }).response()
      }
      return await new Promise((resolve, reject) => {
        call.onLate = () => reject(deadlineExceeded())
        this.#unary(method, reader, call).then(resolve, reject)
      })
    } catch (error) {
      return statusResponse(this.#calls.statusOf(error), request)
    }
  }

  async #unary(
    method: Extract<Method, { kind: 'unary' }>,
    reader: FrameReader,
    call: OpenCall,
  ): Promise<HttpResponse> {
    try {
      const bytes = await reader.next()
      if (bytes === undefined) throw new StatusError('UNIMPLEMENTED', 'The call has no request.')
      await reader.expectEnd()
      if (call.isAborted) throw deadlineExceeded()
      const result = await method.handle(decode(method.request, bytes), call)
      const body = frameOf(method.response, result)
      return { status: 200, headers: HEADERS, body, trailers: OK }
    } finally {
      reader.release()
      call.end()
    }
  }
}
