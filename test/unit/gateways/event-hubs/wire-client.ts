import { createHmac } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { EMULATOR_LOGIN } from '../../../../src/config/event-hubs.ts'
import { Decoder } from '../../../../src/gateways/event-hubs/amqp/decoder.ts'
import { encode } from '../../../../src/gateways/event-hubs/amqp/encoder.ts'
import { decodeMessage } from '../../../../src/gateways/event-hubs/amqp/message.ts'
import {
  compositeOf,
  type DescriptorName,
  describeValue,
  entryOf,
  long,
  mapOf,
  symbol,
  textOf,
  uint,
  type Value,
} from '../../../../src/gateways/event-hubs/amqp/values.ts'
import { onLoopback } from '../../../cloud-sdks.ts'

export const AMQP_HEADER = Buffer.from('AMQP\x00\x01\x00\x00')
export const SASL_HEADER = Buffer.from('AMQP\x03\x01\x00\x00')

export interface Frame {
  readonly channel: number
  /** Undefined for an empty frame. */
  readonly name: DescriptorName | undefined
  readonly fields: Value[]
  readonly payload: Buffer
}

export function frame(channel: number, name: DescriptorName, fields: Value[], payload?: Buffer) {
  const head = Buffer.of(0, 0, 0, 0, 2, Number(name.startsWith('sasl')), channel >> 8, channel)
  const bytes = Buffer.concat([head, encode(describeValue(name, fields)), payload ?? Buffer.of()])
  bytes.writeUInt32BE(bytes.length)
  return bytes
}

export const event = (body: string | Buffer) => encode(describeValue('data', Buffer.from(body)))
export const partitionOf = (hub: string, group = '$Default') =>
  `${hub}/ConsumerGroups/${group}/Partitions/0`

export function signature(path: string, { username, password } = EMULATOR_LOGIN, seconds = 600) {
  const resource = encodeURIComponent(`sb://hubs/${path}`)
  const expiry = Math.ceil(Date.now() / 1_000) + seconds
  const digest = createHmac('sha256', password).update(`${resource}\n${expiry}`).digest('base64')
  return `SharedAccessSignature sr=${resource}&sig=${encodeURIComponent(digest)}&se=${expiry}&skn=${username}`
}

/** The condition and the description of an error. */
const textOfError = (error?: Value) => compositeOf(error)[1].slice(0, 2).map(textOf).join(' ')

export interface LinkOptions {
  readonly ownerLevel?: number
  readonly filter?: string
  readonly desires?: string
  /** Of the session, in frames. */
  readonly window?: number
  /** In place of the source or the target. */
  readonly terminus?: Value
}

export function attachFields(receives: boolean, address: string, options: LinkOptions = {}) {
  const { ownerLevel, filter, desires, terminus } = options
  const selector = { type: 'described', descriptor: symbol('s'), value: filter ?? '' } as const
  const filters = filter === undefined ? null : mapOf({ selector }, symbol)
  const source = describeValue('source', [address, ...Array(6).fill(null), filters])
  const ends = receives
    ? [terminus ?? source, null]
    : [null, terminus ?? describeValue('target', [address])]
  const properties =
    ownerLevel === undefined ? null : mapOf({ 'com.microsoft:epoch': long(ownerLevel) }, symbol)
  const last = [desires ? symbol(desires) : null, properties]
  return ['link', uint(0), receives, null, null, ...ends, null, null, uint(0), null, null, ...last]
}

/** Speaks AMQP frame by frame, for what no SDK does. Each link has a session of its own. */
export class WireClient {
  readonly socket: Duplex
  /** Those that `next` has not taken. */
  readonly frames: Frame[] = []
  readonly #changes = new EventEmitter().setMaxListeners(0)
  #channels = 0

  constructor(socket: Duplex) {
    this.socket = socket
    let input = Buffer.alloc(0)
    const changed = () => this.#changes.emit('change')
    socket.on('error', changed).on('close', changed)
    socket.on('data', (chunk) => {
      input = Buffer.concat([input, chunk])
      while (input.length >= 8) {
        const isHeader = input.toString('latin1', 0, 4) === 'AMQP'
        const size = isHeader ? 8 : input.readUInt32BE(0)
        if (size > input.length) break
        const decoder = new Decoder(input.subarray(8, size))
        const [name, fields] = compositeOf(size > 8 ? decoder.value() : null)
        const payload = input.subarray(8 + decoder.at, size)
        if (!isHeader) this.frames.push({ channel: input.readUInt16BE(6), name, fields, payload })
        input = input.subarray(size)
      }
      changed()
    })
  }

  static to(url: string | undefined): WireClient {
    const { port, hostname: host } = onLoopback(url)
    return new WireClient(connect({ host, port: Number(port), noDelay: true }))
  }

  /** Without a login, it leaves out SASL. */
  async open(login?: typeof EMULATOR_LOGIN, ...fields: Value[]): Promise<this> {
    if (login !== undefined) {
      const response = Buffer.from(`\0${login.username}\0${login.password}`)
      this.socket.write(SASL_HEADER)
      this.send(0, 'sasl-init', [symbol('PLAIN'), response])
      const [code] = (await this.next(0, 'sasl-outcome')).fields
      if (code.value !== 0) throw new Error('the login is refused')
    }
    this.socket.write(AMQP_HEADER)
    this.send(0, 'open', ['test', null, ...fields])
    await this.next(0, 'open')
    return this
  }

  send(...parts: Parameters<typeof frame>): void {
    this.socket.write(frame(...parts))
  }

  /** Rejects with the error of a `detach` or `close` that comes first. */
  async next(channel: number, name: DescriptorName): Promise<Frame> {
    const fits = (each: Frame) =>
      each.name === 'close' || (each.channel === channel && [name, 'detach'].includes(each.name!))
    for (; ; await once(this.#changes, 'change')) {
      const at = this.frames.findIndex(fits)
      if (this.frames[at]?.name === name) return this.frames.splice(at, 1)[0]!
      if (at >= 0) throw new Error(textOfError(this.frames[at]!.fields.at(-1)))
      if (this.socket.destroyed) throw new Error('the socket is closed')
    }
  }

  async attach(receives: boolean, address: string, options: LinkOptions = {}) {
    const channel = this.#channels++
    const { window = 100_000 } = options
    this.send(channel, 'begin', [null, uint(0), uint(window), uint(100_000)])
    this.send(channel, 'attach', attachFields(receives, address, options))
    const { fields } = await this.next(channel, 'attach')
    const link = new WireLink(this, channel, window)
    if (fields[receives ? 5 : 6] === null) await link.ended()
    return link
  }

  /** Resolves to the body of the reply, or rejects with its error. */
  async request(node: string, properties: Record<string, Value>, body: Value = null) {
    const name = `reply-${this.#channels}`
    const link = await this.attach(false, node)
    const replies = attachFields(true, node).with(0, name).with(1, uint(1))
    this.send(link.channel, 'attach', replies)
    await this.next(link.channel, 'attach')
    link.flow(1, { handle: 1 })
    const sections = [describeValue('application-properties', mapOf(properties))]
    await link.send(encode(...sections, describeValue('amqp-value', body)))
    const reply = await link.message()
    this.send(link.channel, 'end', [])
    const told = (key: string) => textOf(entryOf(reply['application-properties'], key))
    if (!told('error-condition')) return reply.body[0]?.value
    throw new Error(`${told('error-condition')} ${told('status-description')}`)
  }

  putToken(path: string, token: string) {
    return this.request('$cbs', { operation: 'put-token', name: `sb://hubs/${path}` }, token)
  }
}

export class WireLink {
  readonly channel: number
  readonly #client: WireClient
  readonly #window: number
  #deliveries = 0

  constructor(client: WireClient, channel: number, window: number) {
    this.channel = channel
    this.#client = client
    this.#window = window
  }

  /** Both `credit` and `window` count from the beginning of the link. */
  flow(credit: number, { drain = false, echo = false, handle = 0, window = this.#window } = {}) {
    const counts = [0, window, 0, 100_000, handle, 0, credit].map(uint)
    this.#client.send(this.channel, 'flow', [...counts, null, drain, echo])
    return this
  }

  transfer(message: Buffer, { format = 0, settled = false, aborts = false } = {}): void {
    const first = [uint(0), uint(this.#deliveries++), Buffer.of(), uint(format), settled]
    for (let at = 0; at < message.length; at += 60_000) {
      const more = aborts || at + 60_000 < message.length
      this.#client.send(
        this.channel,
        'transfer',
        [...first, more],
        message.subarray(at, at + 60_000),
      )
    }
    if (aborts)
      this.#client.send(this.channel, 'transfer', [...first, ...Array(4).fill(null), true])
  }

  /** Rejects unless the message is accepted. */
  async send(message: Buffer, format = 0): Promise<void> {
    this.transfer(message, { format })
    const [outcome, [error]] = compositeOf((await this.next('disposition')).fields[4])
    if (outcome !== 'accepted') throw new Error(textOfError(error))
  }

  next(name: DescriptorName): Promise<Frame> {
    return this.#client.next(this.channel, name)
  }

  async message() {
    const parts = [await this.next('transfer')]
    while (parts.at(-1)!.fields[5]) parts.push(await this.next('transfer'))
    return decodeMessage(Buffer.concat(parts.map(({ payload }) => payload)))
  }

  async text(): Promise<string | undefined> {
    return textOf((await this.message()).body[0]?.value)
  }

  /** Rejects with the reason for which the gateway ends the link. */
  async ended(): Promise<void> {
    await this.next('end')
  }

  async detach(): Promise<void> {
    this.#client.send(this.channel, 'detach', [uint(0), true])
    await this.next('detach')
  }
}
