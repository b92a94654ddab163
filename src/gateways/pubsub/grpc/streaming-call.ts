import type { HttpRequest, HttpResponse, HttpStream } from '../../../env/env.ts'
import { whenLoginEnds } from '../../../http/listener-security.ts'
import type { Calls, OpenCall } from '../calls.ts'
import { decode } from '../messages/decode.ts'
import type { Fields } from '../messages/types.ts'
import type { Method } from '../methods.ts'
import { StatusError } from '../status.ts'
import { type FrameReader, frameOf } from './frames.ts'
import { HEADERS, OK, statusHeaders } from './status-headers.ts'
import { deadlineExceeded } from './timeout.ts'

interface StreamingCallOptions {
  readonly method: Extract<Method, { kind: 'streaming' }>
  readonly request: HttpRequest
  readonly reader: FrameReader
  readonly call: OpenCall
  readonly calls: Calls
}

/** A call with a stream in each direction. Neither is read faster than the other side takes it. */
export class StreamingCall {
  readonly #options: StreamingCallOptions
  #stream: HttpStream | undefined
  /** Resolves the calls of `send` that wait until the stream takes more. */
  #waiting: (() => void)[] = []
  #isOver = false

  constructor(options: StreamingCallOptions) {
    this.#options = options
  }

  response(): HttpResponse {
    const { request, call } = this.#options
    request.onClose(() => {
      this.#isOver = true
      this.#wake()
      if (this.#stream === undefined) call.end()
    })
    const stream = (opened: HttpStream) => {
      // The client may have left since the login.
      if (!this.#isOver) void this.#run(opened)
      return { drained: () => this.#wake() }
    }
    return { status: 200, headers: HEADERS, body: '', receivesStream: true, stream }
  }

  async #run(stream: HttpStream): Promise<void> {
    const { method, request, call, calls, reader } = this.#options
    this.#stream = stream
    call.onLate = () => this.#finish(deadlineExceeded())
    whenLoginEnds(call.user, request, (_, why) => {
      // After UNAVAILABLE, clients open another stream, with their latest token.
      const code = why === 'the login has expired' ? 'UNAVAILABLE' : 'UNAUTHENTICATED'
      this.#finish(new StatusError(code, `The stream has ended, since ${why}.`))
    })
    try {
      await method.handle(this.#requests(), (response) => this.#send(response), call)
      this.#finish()
    } catch (error) {
      this.#finish(calls.statusOf(error))
    } finally {
      reader.release()
      call.end()
    }
  }

  async *#requests(): AsyncGenerator<Fields> {
    const { method, reader, calls } = this.#options
    try {
      for (;;) {
        const bytes = await reader.next()
        if (bytes === undefined || this.#isOver) return
        yield decode(method.request, bytes)
      }
    } catch (error) {
      this.#finish(calls.statusOf(error))
    } finally {
      reader.release()
    }
  }

  async #send(response: Fields): Promise<void> {
    if (this.#isOver) return
    if (this.#stream?.write([frameOf(this.#options.method.response, response)])) return
    await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }

  #wake(): void {
    const waiting = this.#waiting
    this.#waiting = []
    for (const resolve of waiting) resolve()
  }

  #finish(status?: StatusError): void {
    if (this.#isOver) return
    this.#isOver = true
    const { request, call } = this.#options
    this.#stream?.end(status === undefined ? OK : statusHeaders(status, request))
    call.abort()
    this.#wake()
  }
}
