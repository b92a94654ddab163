/**
 * node bench/mqtt.ts [--rounds 3] [--seconds 3] [--devices 10000] [--rest 15] [--profile]
 *     [--only rates|idle|iot-hub|tls] [--servers mosquitto,aedes,os,sync] [--rows 1,1s,16,16s]
 *
 * QoS 1 from 100 clients beside mosquitto and aedes, which keep messages in memory, with Ottla's
 * flush policies `os` and `sync`. A row says how many messages each client has in flight, and with
 * `s` that there is a subscriber. Then the memory of idle devices. `--profile` writes a profile of
 * each Ottla to the working directory.
 */
import { spawn } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSecureContext, type SecureContext } from 'node:tls'
import { parseArgs } from 'node:util'
import { npmPackages } from '../compat-tests/iot-hub/toolchain.ts'
import { mosquitto } from '../compat-tests/mqtt/toolchain.ts'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { until } from '../compat-tests/servers/until.ts'
import { median, pause, printLine, residentMegabytes, temporaryFolder } from './measuring.ts'
import { type Login, openClient, publishTo } from './mqtt-clients.ts'
import { type Server, startBaseline, startOttla, stopped } from './processes.ts'

type MqttServer = Pick<Server, 'port' | 'pid'> & { stop(): Promise<unknown> }

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
    devices: { type: 'string', default: '10000' },
    rest: { type: 'string', default: '15' },
    only: { type: 'string' },
    servers: { type: 'string', default: 'mosquitto,aedes,os,sync' },
    rows: { type: 'string', default: '1,1s,16,16s' },
    profile: { type: 'boolean' },
  },
})
const names = options.servers.split(',')
const isWanted = (part: string) => (options.only ?? part) === part
/** So many connections are opened at a time. */
const WAVE = 100

async function startMosquitto(): Promise<MqttServer> {
  const [port, folder] = [await freePort(), temporaryFolder('mosquitto')]
  const file = join(folder, 'mosquitto.conf')
  // With its defaults it drops what a subscriber does not take at once, and waits for Nagle.
  const unlimited = ['max_queued_messages 0', 'max_inflight_messages 1024', 'set_tcp_nodelay true']
  const lines = [`listener ${port} 127.0.0.1`, 'allow_anonymous true', 'log_type error']
  writeFileSync(file, `${[...lines, ...unlimited].join('\n')}\n`)
  const { server, environment } = mosquitto()
  const child = spawn(server, ['-c', file], { env: environment, stdio: 'inherit' })
  const stop = () => stopped(child).then(() => rmSync(folder, { recursive: true }))
  return { port, pid: child.pid!, stop }
}

async function startWithPolicy(policy: string): Promise<MqttServer> {
  const port = await freePort()
  const settings = { 'ottla.mqtt.port': String(port), 'ottla.flush.policy': policy }
  const nodeOptions = options.profile ? ['--cpu-prof'] : []
  return { ...(await startOttla({ settings, nodeOptions })), port }
}

async function start(name: string): Promise<MqttServer> {
  const server = await (name === 'mosquitto'
    ? startMosquitto()
    : name === 'aedes'
      ? startBaseline('aedes', npmPackages('aedes-1.2.0', ['aedes@1.2.0']))
      : startWithPolicy(name))
  const connect = () => openClient(server.port, { clientId: 'first' }).catch(() => false as const)
  ;(await until(name, connect)).socket.destroy()
  return server
}

async function measureRates(servers: ReadonlyMap<string, MqttServer>): Promise<void> {
  for (const row of options.rows.split(',')) {
    const [window, hasSubscriber] = [Number.parseInt(row, 10), row.endsWith('s')]
    const load = { clients: 100, window, hasSubscriber, payloadBytes: 100 }
    const turns = new Map(
      names.map((name) => [name, [] as Awaited<ReturnType<typeof publishTo>>[]]),
    )
    for (let round = 0; round < Number(options.rounds); round++) {
      const times = { warmSeconds: round === 0 ? 4 : 0.5, seconds: Number(options.seconds) }
      for (const [name, server] of round % 2 === 0 ? servers : [...servers].reverse()) {
        turns.get(name)?.push(await publishTo(server, { ...load, ...times }))
      }
    }
    for (const [server, own] of turns) {
      const ratioTo = (other: string) => {
        const others = turns.get(other)
        return (
          others &&
          median(own.map((each, at) => each.requestsPerSecond / others[at]!.requestsPerSecond))
        )
      }
      printLine({
        name: `qos1-window-${window}${hasSubscriber ? '-subscriber' : ''}`,
        server,
        perSecond: Math.round(median(own.map((each) => each.requestsPerSecond))),
        toMosquitto: ratioTo('mosquitto'),
        toAedes: ratioTo('aedes'),
        serverUsPerMessage: median(own.map((each) => each.serverUsPerRequest)),
        serverCores: median(own.map((each) => each.serverCores)),
        generatorCores: median(own.map((each) => each.generatorCores)),
      })
    }
  }
}

/** Growth of the resident memory, from when the first wave has loaded all code. */
async function measureIdle(
  name: string,
  server: string,
  logIn: (port: number, id: string) => Promise<Login>,
) {
  const running = await start(server)
  const devices = Number(options.devices)
  const clients: Awaited<ReturnType<typeof openClient>>[] = []
  const open = async (index: number) =>
    openClient(running.port, await logIn(running.port, `d${index}`))
  const wave = async () => {
    const first = clients.length
    clients.push(...(await Promise.all(Array.from({ length: WAVE }, (_, at) => open(first + at)))))
  }
  try {
    await wave()
    await pause(2_000)
    const [before, beganMs] = [residentMegabytes(running.pid), performance.now()]
    while (clients.length < devices + WAVE) await wave()
    const connectsPerSecond = Math.round((devices * 1000) / (performance.now() - beganMs))
    const kilobytes = () => ((residentMegabytes(running.pid) - before) * 1024) / devices
    const atOnce = kilobytes()
    // V8 gives memory back when it has been idle for a while.
    await pause(server === 'mosquitto' ? 0 : Number(options.rest) * 1000)
    printLine({
      name,
      server,
      devices,
      kbEachAtOnce: atOnce,
      kbEach: kilobytes(),
      connectsPerSecond,
    })
  } finally {
    for (const { socket } of clients) socket.destroy()
    await running.stop()
  }
}

/** Returns the login of IoT Hub devices, each of which it creates. */
function hubDevices(hasTls: boolean) {
  const key = Buffer.alloc(32)
  const body = JSON.stringify({
    authentication: { symmetricKey: { primaryKey: key.toString('base64') } },
  })
  let trust: Promise<SecureContext> | undefined
  return async (port: number, clientId: string): Promise<Login> => {
    const url = `http://127.0.0.1:${port}`
    trust ??= fetch(`${url}/hub`).then(async (response) =>
      createSecureContext({ ca: ((await response.json()) as { ca: string }).ca }),
    )
    await (await fetch(`${url}/devices/${clientId}`, { method: 'PUT', body })).text()
    const [resource, expiry] = [`hub%2Fdevices%2F${clientId}`, Math.ceil(Date.now() / 1000) + 3_600]
    const signature = createHmac('sha256', key).update(`${resource}\n${expiry}`).digest('base64')
    const token = `SharedAccessSignature sr=${resource}&sig=${encodeURIComponent(signature)}&se=${expiry}`
    const filter = `devices/${clientId}/messages/devicebound/#`
    return {
      clientId,
      username: `hub/${clientId}/`,
      password: Buffer.from(token),
      filter,
      secureContext: hasTls ? await trust : undefined,
    }
  }
}

if (isWanted('rates')) {
  const servers = new Map<string, MqttServer>()
  try {
    for (const name of names) servers.set(name, await start(name))
    await measureRates(servers)
  } finally {
    await Promise.all([...servers.values()].map((server) => server.stop()))
  }
}
if (isWanted('idle')) {
  const subscribing = async (_: number, clientId: string) => ({
    clientId,
    filter: `commands/${clientId}`,
  })
  for (const server of names.filter((name) => name !== 'sync'))
    await measureIdle('idle', server, subscribing)
}
if (isWanted('iot-hub')) await measureIdle('idle-iot-hub', 'os', hubDevices(false))
if (isWanted('tls')) await measureIdle('idle-iot-hub-tls', 'os', hubDevices(true))
