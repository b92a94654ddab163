// A bare rhea server for the SDK of Event Hubs. It checks no token, keeps events in memory, and
// gives each receiver those of its hub from the first on. It prints its URL.
import type { AddressInfo } from 'node:net'
import rhea, { type EventContext, type Message, type Sender } from 'rhea'
import { getOrMake } from '../../src/base/get-or-make.ts'

const hubs = new Map<string, Message[]>()
const positions = new WeakMap<Sender, number>()
const eventsAt = (address: string) => getOrMake(hubs, address.split('/')[0] ?? '', () => [])
const decode = (bytes: unknown) => rhea.message.decode(bytes as Buffer) as unknown as Message

rhea.sasl_server_mechanisms.enable_anonymous()
rhea.on('disconnected', () => undefined)
rhea.on('receiver_open', ({ receiver }: EventContext) => receiver?.set_target(receiver.target))
rhea.on('sender_open', ({ sender }: EventContext) => sender?.set_source(sender.source))

rhea.on('message', ({ receiver, message, connection }: Required<EventContext>) => {
  const { address } = receiver.target
  if (address === '$cbs') {
    const replies = connection.find_sender((each: Sender) => each.source.address === address)
    const application_properties = { 'status-code': 200 }
    replies?.send({ body: null, correlation_id: message.message_id ?? '', application_properties })
    return
  }
  const events = eventsAt(address)
  for (const event of [decode(message).body.content].flat().map(decode)) {
    event.message_annotations = {
      'x-opt-sequence-number': events.length,
      'x-opt-offset': String(events.length),
      'x-opt-enqueued-time': new Date(),
    }
    events.push(event)
  }
})

function deliver({ sender }: Required<EventContext>): void {
  const events = eventsAt(sender.source.address)
  let at = positions.get(sender) ?? 0
  while (at < events.length && sender.sendable()) sender.send(events[at++]!)
  positions.set(sender, at)
}
rhea.on('sendable', deliver).on('settled', deliver)

const receiver_options = { max_message_size: 2 ** 20 }
const server = rhea.listen({ host: '127.0.0.1', port: 0, receiver_options })
server.on('connection', (socket) => socket.setNoDelay(true))
server.on('listening', () => {
  process.stdout.write(`sb://127.0.0.1:${(server.address() as AddressInfo).port}\n`)
})
