import { generate, type IPublishPacket, type Packet, parser } from 'mqtt-packet'
import { NetworkError, type Socket } from '../../../../src/env/env.ts'
import { read } from '../http.ts'
import { HOST, NODES, type ServiceScene } from '../scene.ts'

/** The client goes to another node if one of its packets has no answer for so long. */
const PATIENCE_MS = [2_000, 12_000]
const FIRST_FAILURE_CODE = 0x80

export interface MqttClientOptions {
  readonly name: string
  /** Stays on this node. Default: moves between all. */
  readonly node?: number
  readonly onMessage?: (packet: IPublishPacket) => void
  readonly onResumed?: (isPresent: boolean) => void
}

/**
 * A client of MQTT 3.1.1 or 5 with a persistent session. It connects again and again, and then
 * repeats what has no answer, as the standard demands.
 */
export class MqttClient {
  readonly #scene: ServiceScene
  readonly #options: MqttClientOptions
  readonly #version: { readonly protocolVersion: 4 | 5 }
  /** By packet id, in the order of their first sending. */
  readonly #unanswered = new Map<number, { packet: Packet; answered: (isOk: boolean) => void }>()
  /** The ids of messages with QoS 2 that have arrived, until their PUBREL. */
  readonly #unreleased = new Set<number>()
  /** Set from CONNACK on. */
  #socket: Socket | undefined
  #hasSession = false
  #lastId = 0

  constructor(scene: ServiceScene, options: MqttClientOptions) {
    this.#scene = scene
    this.#options = options
    this.#version = { protocolVersion: scene.random.pick([4, 5] as const) }
    void this.#stayConnected()
  }

  /** Resolves to whether PUBACK or PUBREC reports success. */
  publish(topic: string, payload: string, qos: 1 | 2, retain = false): Promise<boolean> {
    return this.#request({ cmd: 'publish', topic, payload, qos, retain, dup: false })
  }

  async subscribe(topic: string): Promise<void> {
    const packet: Packet = { cmd: 'subscribe', subscriptions: [{ topic, qos: 2 }] }
    while (!(await this.#request(packet))) await this.#scene.pause(500)
  }

  #request(draft: Packet): Promise<boolean> {
    const packet = { ...draft, messageId: ++this.#lastId }
    return new Promise((answered) => {
      this.#unanswered.set(packet.messageId, { packet, answered })
      this.#send(packet)
    })
  }

  #send(packet: Packet): void {
    this.#socket?.write([generate(packet, this.#version)])
    if (this.#socket !== undefined && packet.cmd === 'publish') packet.dup = true
  }

  async #stayConnected(): Promise<void> {
    const { random, network, port } = this.#scene
    for (;;) {
      try {
        await this.#use(
          await network.connect(HOST, port + (this.#options.node ?? random.pick(NODES))),
        )
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
      }
      await this.#scene.pause(500)
    }
  }

  /** Resolves when the connection has ended. */
  async #use(socket: Socket): Promise<void> {
    const scene = this.#scene
    const patienceMs = scene.random.pick(PATIENCE_MS)
    const leavingMs = scene.nowMs + scene.random.between(500, 10_000)
    let heardMs = scene.nowMs
    let isOpen = true
    const packets = parser(this.#version)
    packets.on('error', (error) => scene.world.fail(error))
    packets.on('packet', (packet) => {
      heardMs = scene.nowMs
      scene.world.note(packet.cmd)
      this.#handle(packet, socket)
    })
    const closed = () => {
      isOpen = false
      if (this.#socket === socket) this.#socket = undefined
    }
    read(socket, (bytes) => packets.parse(bytes), closed)
    const properties = { sessionExpiryInterval: 3_600 }
    const clientId = this.#options.name
    socket.write([
      generate({
        cmd: 'connect',
        clientId,
        clean: false,
        keepalive: 0,
        properties,
        ...this.#version,
      }),
    ])
    while (isOpen) {
      await scene.pause(1_000)
      const silentMs = scene.nowMs - heardMs
      if (silentMs > patienceMs || (scene.nowMs > leavingMs && !scene.isHealed)) socket.destroy()
      else if (silentMs > patienceMs / 3) this.#send({ cmd: 'pingreq' })
    }
  }

  #handle(packet: Packet, socket: Socket): void {
    const { messageId = 0 } = packet
    const request = this.#unanswered.get(messageId)
    switch (packet.cmd) {
      case 'connack':
        if (packet.returnCode || packet.reasonCode) {
          socket.destroy()
          return
        }
        if (this.#hasSession) this.#options.onResumed?.(packet.sessionPresent)
        this.#hasSession = true
        this.#socket = socket
        for (const each of this.#unanswered.values()) this.#send(each.packet)
        return
      case 'publish':
        if (packet.qos < 2 || !this.#unreleased.has(messageId)) this.#options.onMessage?.(packet)
        if (packet.qos === 2) this.#unreleased.add(messageId)
        if (packet.qos > 0) this.#send({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId })
        return
      case 'pubrel':
        this.#unreleased.delete(messageId)
        this.#send({ cmd: 'pubcomp', messageId })
        return
      case 'suback':
        this.#unanswered.delete(messageId)
        request?.answered(packet.granted[0] === 2)
        return
      case 'puback':
      case 'pubrec':
      case 'pubcomp': {
        const isOk = (packet.reasonCode ?? 0) < FIRST_FAILURE_CODE
        request?.answered(isOk)
        if (request !== undefined && packet.cmd === 'pubrec' && isOk) {
          request.packet = { cmd: 'pubrel', messageId }
          this.#send(request.packet)
        } else this.#unanswered.delete(messageId)
      }
    }
  }
}
