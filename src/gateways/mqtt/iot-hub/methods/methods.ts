import { parsedJson } from '../../../../base/json/json.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { othersTurn } from '../../../../env/pause.ts'
import type { ServiceContext } from '../../../../services/service.ts'
import type { ConnectedDevice } from '../devices/connected.ts'
import { isSubscribed, methodTopic } from '../devices/topics.ts'
import { HubError } from '../hub-error.ts'
import type { Store } from '../state/store.ts'
import type { Holder } from '../state/stored.ts'
import type { MethodCall, MethodMessage, MethodResult, Nodes } from './nodes.ts'

/** IoT Hub's limit for the payloads of a request and of a response. */
export const MAX_PAYLOAD_BYTES = 128 * 1024
const MAX_CALLS = 10_000
const MAX_CALLS_OF_DEVICE = 100

interface MethodsContext {
  readonly context: ServiceContext
  readonly client: KafkaClient
  readonly holder: Holder
  readonly store: Store
  readonly nodes: Nodes
  readonly connections: ReadonlyMap<string, ConnectedDevice>
  refusalOf(error: unknown): HubError
  failed(error: unknown): void
}

interface Expected {
  /** Names the device or the node that may answer. */
  readonly from: string
  readonly settle: (result: MethodResult) => void
}

/** Direct methods. A call for a device on another node goes there, and its result comes back. */
export class Methods {
  readonly #hub: MethodsContext
  /** The calls that wait for a result, by request id. */
  readonly #expected = new Map<string, Expected>()
  /** The calls in progress on this node, by device. Each is woken when the session changes. */
  readonly #calls = new Map<string, Set<{ wake?: () => void }>>()
  #callCount = 0

  constructor(hub: MethodsContext) {
    this.#hub = hub
  }

  /** Calls a method. It waits up to `connectMs` for the device to connect, unless `hasLeft`. */
  async invoke(call: MethodCall, connectMs: number, hasLeft: () => boolean): Promise<MethodResult> {
    const { deviceId } = call
    const hub = this.#hub
    if (this.#callCount >= MAX_CALLS || this.#calls.get(deviceId)?.size === MAX_CALLS_OF_DEVICE) {
      const limits = `${MAX_CALLS_OF_DEVICE} for a device and ${MAX_CALLS} for a node`
      throw new HubError('ThrottlingException', `too many methods are running: at most ${limits}`)
    }
    const own = this.#calls.getOrInsertComputed(deviceId, () => new Set())
    const entry: { wake?: () => void } = {}
    let isLate = connectMs === 0
    const timer = hub.context.env.clock.after(connectMs, () => {
      isLate = true
      entry.wake?.()
    })
    own.add(entry)
    this.#callCount++
    try {
      while (!hasLeft()) {
        const changed = new Promise<void>((resolve) => {
          entry.wake = resolve
        })
        const holder = await this.#holderFor(call)
        const result = holder && (await this.#callAt(holder, call))
        if (result && !('error' in result && result.error === 'DeviceNotOnline')) return result
        if (isLate) break
        await changed
      }
      return notOnline(deviceId)
    } finally {
      timer.cancel()
      this.#callCount--
      own.delete(entry)
      if (own.size === 0) this.#calls.delete(deviceId)
    }
  }

  /** Wakes the calls that wait for this device, which may be online now. */
  sessionChanged(deviceId: string): void {
    for (const { wake } of this.#calls.get(deviceId) ?? []) wake?.()
  }

  /** Handles a device's response to a method. One that nobody waits for is ignored. */
  answered(deviceId: string, requestId: string, status: number, bytes: Buffer): void {
    const expected = this.#expected.get(requestId)
    if (expected?.from !== `device/${deviceId}`) return
    const payload = bytes.length > MAX_PAYLOAD_BYTES ? '' : bytes.toString().trim() || 'null'
    const message = `the response of ${deviceId} is not JSON of at most ${MAX_PAYLOAD_BYTES} bytes`
    const isValid = parsedJson(payload) !== undefined
    expected.settle(isValid ? { status, payload } : { error: 'BadDeviceResponse', message })
  }

  /** Handles a call or a result from another node. */
  received(message: MethodMessage, from: string): void {
    const { id } = message
    if (message.kind === 'result') {
      const expected = this.#expected.get(id)
      if (expected?.from === `node/${from}`) expected.settle(message.result)
      return
    }
    this.#callHere(message.call)
      .then((result) => this.#hub.nodes.send(from, { kind: 'result', id, result }))
      .catch((error: unknown) => this.#hub.failed(error))
  }

  close(): void {
    for (const { settle } of this.#expected.values()) {
      settle({ error: 'ServiceUnavailable', message: 'the node stops' })
    }
  }

  async #holderFor({ deviceId, name }: MethodCall): Promise<Holder | undefined> {
    const { connection, subscriptions = [] } = this.#hub.store.session(deviceId) ?? {}
    if (!connection || !isSubscribed(subscriptions, methodTopic(name, ''))) return undefined
    return (await this.#hub.nodes.isAlive(connection)) ? connection : undefined
  }

  #callAt({ incarnation }: Holder, call: MethodCall): Promise<MethodResult> {
    const { holder, nodes } = this.#hub
    if (incarnation === holder.incarnation) return this.#callHere(call)
    return this.#expect(`node/${incarnation}`, call, (id, settle) => {
      nodes.send(incarnation, { kind: 'call', id, call }).catch((error: unknown) => {
        const { errorName, message } = this.#hub.refusalOf(error)
        settle({ error: errorName, message })
      })
    })
  }

  async #callHere(call: MethodCall): Promise<MethodResult> {
    const { deviceId, name, payload } = call
    // A device's session is stored a moment before its connection can be sent anything.
    const { client, connections } = this.#hub
    if (!connections.has(deviceId)) await othersTurn(client.world.clock)
    return this.#expect(`device/${deviceId}`, call, (id, settle) => {
      const message = `the call exceeds the Maximum Packet Size of ${deviceId}`
      const tooLarge = () => settle({ error: 'MessageTooLarge', message })
      const request = { topic: methodTopic(name, id), payload: Buffer.from(payload), tooLarge }
      if (!connections.get(deviceId)?.offer(request)) settle(notOnline(deviceId))
    })
  }

  #expect(
    from: string,
    { deviceId, timeoutMs }: MethodCall,
    send: (requestId: string, settle: Expected['settle']) => void,
  ): Promise<MethodResult> {
    const { clock, random } = this.#hub.context.env
    const id = random.bytes(8).toString('hex')
    return new Promise((resolve) => {
      const settle = (result: MethodResult) => {
        timer.cancel()
        this.#expected.delete(id)
        resolve(result)
      }
      const message = `${deviceId} has not answered within ${timeoutMs / 1000} s`
      const timer = clock.after(timeoutMs, () => settle({ error: 'GatewayTimeout', message }))
      this.#expected.set(id, { from, settle })
      send(id, settle)
    })
  }
}

function notOnline(deviceId: string): MethodResult {
  const message = `${deviceId} is not connected, or has not subscribed to methods`
  return { error: 'DeviceNotOnline', message }
}
