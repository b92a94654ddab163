/**
 * node bench/event-streams.ts [--streams 10000] [--rounds 3] [--records 15]
 * Opens event streams on one topic, in turns at the HTTP gateway and at a bare node:http server.
 * Measures the resident memory that a stream adds, and the time from posting one record until all
 * streams have it. Linux only; `ulimit -n` must be above the number of streams.
 */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { parseArgs } from 'node:util'
import { freePort } from '../compat-tests/servers/readiness.ts'
import { median, pause, printLine, processorMs, residentMegabytes } from './measuring.ts'
import { type Server, startBaseline, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    streams: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '3' },
    records: { type: 'string', default: '15' },
  },
})
const STREAMS = Number(options.streams)
const PATH = '/v1/topics/bench'
/** Below the backlog of the listening socket. */
const CONNECTING = 200
const MAX_KILOBYTES = 30
const MAX_RATIO = 3

/** Streams that count how many of them have received a text. */
class Crowd {
  readonly #sockets: Socket[] = []
  #text = ''
  #missing = 0
  #done = () => {}

  async grow(port: number, count: number): Promise<void> {
    const subscribed = this.receives('subscribed', count)
    for (let index = 0; index < count; index++) {
      const socket = connect(port, '127.0.0.1')
      socket.write(`GET ${PATH}/events HTTP/1.1\r\nHost: localhost\r\n\r\n`)
      socket.on('data', (bytes) => {
        if (bytes.includes(this.#text) && --this.#missing === 0) this.#done()
        else if (/^HTTP\/1\.1 [45]/.test(bytes.toString('latin1', 0, 10)))
          throw new Error(`${bytes}`)
      })
      this.#sockets.push(socket)
    }
    await subscribed
  }

  get size(): number {
    return this.#sockets.length
  }

  receives(text: string, count = this.size): Promise<void> {
    this.#text = text
    this.#missing = count
    return new Promise((resolve) => {
      this.#done = resolve
    })
  }

  async close(): Promise<void> {
    await Promise.all(this.#sockets.map((socket) => once(socket.resetAndDestroy(), 'close')))
  }
}

async function measure({ pid, stop }: Server, port: number) {
  const post = async (mark: string) => {
    const body = JSON.stringify({ mark, driver: 'Van 7', x: 512, y: 300 })
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    await (await fetch(`http://127.0.0.1:${port}${PATH}/records`, request)).text()
  }
  const crowd = new Crowd()
  try {
    await post('creates the topic')
    await crowd.grow(port, 1)
    const beforeMegabytes = residentMegabytes(pid)
    while (crowd.size < STREAMS) await crowd.grow(port, Math.min(CONNECTING, STREAMS - crowd.size))
    const beforeMs = processorMs(pid)
    const times: number[] = []
    for (let index = 0; index < Number(options.records); index++) {
      await pause(100)
      const startMs = performance.now()
      const mark = `record ${index}.`
      const received = crowd.receives(mark).then(() => times.push(performance.now() - startMs))
      await Promise.all([received, post(mark)])
    }
    return {
      kilobytes: ((residentMegabytes(pid) - beforeMegabytes) * 1024) / STREAMS,
      reachMs: median(times),
      cpuMs: (processorMs(pid) - beforeMs) / times.length,
    }
  } finally {
    await crowd.close()
    await stop()
  }
}

async function ofGateway() {
  const port = await freePort()
  const settings = { 'ottla.http.port': `${port}`, 'num.partitions': '6' }
  return measure(await startOttla({ settings }), port)
}

async function ofBaseline() {
  const server = await startBaseline('event-source')
  return measure(server, server.port)
}

const kilobytes: number[] = []
const ratios: number[] = []
for (let round = 0; round < Number(options.rounds); round++) {
  const early = round % 2 === 0 ? await ofBaseline() : undefined
  const ours = await ofGateway()
  const bare = early ?? (await ofBaseline())
  printLine({ name: 'event-streams', round, server: 'ottla', streams: STREAMS, ...ours })
  printLine({ name: 'event-streams', round, server: 'bare', streams: STREAMS, ...bare })
  kilobytes.push(ours.kilobytes)
  ratios.push(ours.reachMs / bare.reachMs)
}
printLine({ name: 'event-streams', kilobytes: median(kilobytes), reachRatio: median(ratios) })
process.exit(median(kilobytes) < MAX_KILOBYTES && median(ratios) <= MAX_RATIO ? 0 : 1)
