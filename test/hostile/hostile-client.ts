import type { ApiName, RequestDrafts, Responses, Writer } from '#protocol'
import { RawClient, requestFrame, responseIn } from '../raw-client.ts'
import { cpuMs } from './process-usage.ts'

/** Idle time within which the broker must answer, or close the connection. */
const TIMEOUT_MS = 1000
/**
 * Processor time within which the broker must answer. The largest request takes less than half of
 * it.
 */
const MAX_CPU_MS = 3000
const TICK_MS = 50

export class Unanswered extends Error {
  override readonly name = 'Unanswered'
}

/** A client that can send both correct and incorrect requests. */
export class HostileClient {
  readonly raw: RawClient
  #correlationId = 0
  #seen = 0

  static async connect(port: number, host?: string): Promise<HostileClient> {
    return new HostileClient(await RawClient.connect(port, host))
  }

  constructor(raw: RawClient) {
    this.raw = raw
  }

  /** Sends a correct request. Rejects if the broker closes the connection or does not answer. */
  async send<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    const frame = this.frame(name, version, request)
    this.raw.send(frame)
    return this.respond(name, version)
  }

  /**
   * Builds a frame with a correct header, and with a correct request or the body that `request`
   * writes.
   */
  frame<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name] | ((writer: Writer) => void),
    clientId: string | null = 'hostile',
  ): Buffer {
    return requestFrame(name, version, ++this.#correlationId, request, clientId)
  }

  /** Resolves to the next response, which must belong to the last frame built. */
  async respond<Name extends ApiName>(name: Name, version: number): Promise<Responses[Name]> {
    const frame = await this.nextFrame()
    if (frame.readInt32BE(0) !== this.#correlationId) {
      throw new Error(`answer ${frame.readInt32BE(0)} where ${this.#correlationId} was due`)
    }
    return responseIn(name, version, frame)
  }

  async nextFrame(): Promise<Buffer> {
    const due = this.#seen + 1
    await withinTimeout(this.raw.responses(due), 'an answer')
    const frame = this.raw.frames[this.#seen]
    if (frame === undefined) throw new Unanswered('the broker closed the connection')
    this.#seen = due
    return frame
  }

  /** Sends bytes, and expects the connection to close without a response. */
  async mustClose(bytes: Buffer): Promise<void> {
    this.raw.send(bytes)
    await this.closed()
  }

  async closed(): Promise<void> {
    await withinTimeout(this.raw.closing(), 'a close')
    const responses = this.raw.frames.length - this.#seen
    if (responses > 0) throw new Error(`${responses} answers before the close`)
  }

  destroy(): void {
    this.raw.destroy()
  }
}

/**
 * Rejects once the event loop, which the broker shares, has been idle for `TIMEOUT_MS` or has used
 * `MAX_CPU_MS`. Neither depends on how busy the machine is.
 */
export async function withinTimeout<T>(promise: Promise<T>, what: string): Promise<T> {
  let done = false
  const finished = promise.finally(() => {
    done = true
  })
  const loop = performance.eventLoopUtilization()
  const startCpuMs = cpuMs()
  const given = async (): Promise<never> => {
    let idleMs = 0
    let usedMs = 0
    while (!done && idleMs < TIMEOUT_MS && usedMs < MAX_CPU_MS) {
      await new Promise((resolve) => setTimeout(resolve, TICK_MS))
      idleMs = Math.round(performance.eventLoopUtilization(loop).idle)
      usedMs = Math.round(cpuMs() - startCpuMs)
    }
    throw new Unanswered(
      `${what} did not come within ${idleMs} ms of waiting and ${usedMs} of work`,
    )
  }
  return Promise.race([finished, given()])
}
