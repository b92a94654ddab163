import type { ApiName, RequestDrafts, Responses } from '#protocol'
import { RawClient, requestFrame, responseIn } from './raw-client.ts'

/** A connection to a broker that can send any API in any version. */
export class BrokerClient {
  readonly #connection: RawClient
  #sent = 0

  private constructor(connection: RawClient) {
    this.#connection = connection
  }

  static async connect(port: number, host?: string): Promise<BrokerClient> {
    return new BrokerClient(await RawClient.connect(port, host))
  }

  /** Sends the request at once. Answers arrive in the order of the requests. */
  async send<Name extends ApiName>(
    name: Name,
    version: number,
    draft: RequestDrafts[Name],
    clientId?: string,
  ): Promise<Responses[Name]> {
    const index = this.#sent++
    this.#connection.send(requestFrame(name, version, index, draft, clientId))
    await this.#connection.responses(index + 1)
    const response = this.#connection.frames[index]
    if (response === undefined) throw new Error(`${name} v${version}: the connection was closed`)
    // Frees the response, which may be large.
    this.#connection.frames[index] = Buffer.alloc(0)
    return responseIn(name, version, response)
  }

  close(): void {
    this.#connection.destroy()
  }
}
