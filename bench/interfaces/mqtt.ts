// The MQTT gateway beside aedes, which keeps everything in memory. The client is MQTT.js.
import { equal } from 'node:assert/strict'
import { connectAsync, type MqttClient } from 'mqtt'
import { npmPackages } from '../../compat-tests/iot-hub/toolchain.ts'
import { within } from '../../compat-tests/servers/until.ts'
import { inChunks } from '../../src/base/in-chunks.ts'
import { startBaseline } from '../processes.ts'
import { serverMs } from './cpu.ts'
import { eachOf } from './floors.ts'
import { orderLines } from './inputs.ts'
import { type Input, inputOf, type Row } from './row.ts'
import type { Stage } from './stage.ts'

type QoS = 0 | 1 | 2
/** `prefix` begins the names of this turn. */
type Load = (server: { pid: number; host: string }, prefix: string, input: Input) => Promise<number>

/** A publisher has so many of the messages in flight. */
const PER_CLIENT = 10

async function clientOf(host: string): Promise<MqttClient & AsyncDisposable> {
  const client = await connectAsync(`mqtt://${host}`, { reconnectPeriod: 0 }, false)
  ;(client.stream as { setNoDelay?(): void }).setNoDelay?.()
  return Object.assign(client, { [Symbol.asyncDispose]: () => client.endAsync() })
}

async function subscribe(client: MqttClient, filter: string, qos: QoS): Promise<void> {
  equal((await client.subscribeAsync(filter, { qos }))[0]?.qos, qos)
}

/** Returns a function that waits until the client has so many different messages, and no more. */
function arrivalsAt(client: MqttClient): (count: number) => Promise<void> {
  const payloads = new Set<string>()
  let [messages, check] = [0, () => {}]
  client.on('message', (_, payload) => {
    messages++
    payloads.add(payload.toString('latin1'))
    check()
  })
  return async (count) => {
    const all = Promise.withResolvers<void>()
    check = () => messages >= count && all.resolve()
    check()
    await within(`${count} messages arrive`, all.promise)
    equal(payloads.size, count)
  }
}

/** Publishes in waves. A retained message has a name of its own, and is read after the turn. */
function publishing(qos: QoS, retain = false): Load {
  return async (server, prefix, { count, atOnce }) => {
    await using stack = new AsyncDisposableStack()
    const subscriber = stack.use(await clientOf(server.host))
    const clients: MqttClient[] = []
    while (clients.length * PER_CLIENT < atOnce)
      clients.push(stack.use(await clientOf(server.host)))
    const [arrived, waves] = [arrivalsAt(subscriber), inChunks(orderLines(count), atOnce)]
    if (!retain) await subscribe(subscriber, `${prefix}/#`, qos)
    let sent = 0
    const publish = (payload: string, at: number) => {
      const name = `${prefix}/${retain ? sent + at : at}/orders`
      return clients[at % clients.length]!.publishAsync(name, payload, { qos, retain })
    }
    const ms = await serverMs([server], async () => {
      for (const wave of waves) {
        await within('a wave is acknowledged', Promise.all(wave.map(publish)))
        sent += wave.length
        if (!retain) await arrived(sent)
      }
    })
    if (retain) await subscribe(subscriber, `${prefix}/#`, 0)
    await arrived(count)
    return ms
  }
}

const visiting: Load = (server, prefix, { count, atOnce }) =>
  serverMs([server], () =>
    eachOf([...Array(count).keys()], atOnce, async (device) => {
      await using client = await clientOf(server.host)
      await subscribe(client, `${prefix}/${device}/commands/#`, 1)
    }),
  )

function rowOf(name: string, what: string, aim: number, sizes: [Input, Input], load: Load): Row {
  const open = async (stage: Stage) => {
    const folder = npmPackages('aedes-1.2.0', ['aedes@1.2.0'])
    const aedes = stage.running(await startBaseline('aedes', folder))
    const node = await stage.node(['mqtt'])
    const turnOn = (pid: number, host: string) => (input: Input) =>
      load({ pid, host }, stage.newName(), input)
    return {
      own: turnOn(node.pid, node.hostOf('mqtt')),
      peer: turnOn(aedes.pid, `${aedes.host}:${aedes.port}`),
    }
  }
  return { name, what, peer: 'aedes', aim, small: sizes[0], large: sizes[1], open }
}

const MESSAGES: [Input, Input] = [inputOf(300), inputOf(6_000, 100)]

export const MQTT_ROWS: readonly Row[] = [
  rowOf(
    'mqtt-connect',
    'MQTT: connect, subscribe and leave',
    1,
    [inputOf(40), inputOf(400, 10)],
    visiting,
  ),
  rowOf('mqtt-retained', 'MQTT: a retained publish', 3, MESSAGES, publishing(1, true)),
  ...([0, 1, 2] as const).map((qos) =>
    rowOf(
      `mqtt-qos${qos}`,
      `MQTT: a message with QoS ${qos} to a subscriber`,
      1,
      MESSAGES,
      publishing(qos),
    ),
  ),
]
