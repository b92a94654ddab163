import { once } from 'node:events'
import net from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import tls from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import type { Socket, SocketReceiver } from '../../../src/env/env.ts'
import { socketPair } from '../../../src/env/memory/socket-pair.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import type { ReadingWay } from '../../../src/env/node/net/network-socket.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { SimInternet } from '../../sim/network.ts'
import { SeededRandom } from '../../sim/seeded-random.ts'
import { World } from '../../sim/world.ts'

const FIRST_SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const RUNS = Number(process.env['OTTLA_TEST_RUNS'] ?? 20)
const { certificate, privateKey } = selfSigned(['127.0.0.1'], Date.now())
const BYTES = new SeededRandom(1).bytes(400_000)

/** Runs a function at a later moment. */
type Later = (run: () => void) => void

/**
 * Pauses and resumes its socket at random moments, inside and outside of `received`, and notes
 * what the contract of `Socket` forbids. Each read gets another buffer.
 */
class FitfulReceiver implements SocketReceiver {
  readonly arrived: Buffer[] = []
  readonly faults = new Set<string>()
  readonly closing: Promise<Error | undefined>
  readonly #socket: Socket
  readonly #random: SeededRandom
  readonly #later: Later
  #target = Buffer.alloc(0)
  #isPaused = false
  #isResuming = false
  #isClosed = false
  #close: (error: Error | undefined) => void = () => undefined

  constructor(socket: Socket, random: SeededRandom, later: Later) {
    this.#socket = socket
    this.#random = random
    this.#later = later
    this.closing = new Promise((resolve) => {
      this.#close = resolve
    })
    socket.start(this)
    this.#act()
  }

  readTarget(): Buffer {
    this.#target = Buffer.allocUnsafe(this.#random.pick([3, 700, 4_096, 65_536, 300_000]))
    return this.#target
  }

  received(length: number): void {
    if (this.#isPaused) this.faults.add('bytes during a pause')
    if (this.#isResuming) this.faults.add('bytes from within resume')
    if (this.#isClosed) this.faults.add('bytes after the end')
    this.arrived.push(this.#target.subarray(0, length))
    this.#act()
  }

  drained(): void {}

  closed(error: Error | undefined): void {
    if (this.#isClosed) this.faults.add('closed twice')
    this.#isClosed = true
    this.#close(error)
  }

  /** Only a pause is followed by a resume, so nothing restarts a socket that stops by mistake. */
  #act(): void {
    const random = this.#random
    if (random.oneIn(3)) this.#pause()
    else if (random.oneIn(4)) this.#later(() => this.#pause())
    if (random.oneIn(4)) this.#resume()
    if (random.oneIn(8)) this.#later(() => this.#socket.write([Buffer.from('response')]))
  }

  #pause(): void {
    if (this.#isPaused) return
    this.#isPaused = true
    this.#socket.pause()
    this.#later(() => this.#resume())
  }

  #resume(): void {
    this.#isPaused = false
    this.#isResuming = true
    this.#socket.resume()
    this.#isResuming = false
    if (this.#random.oneIn(5)) this.#pause()
  }
}

function laterInNode(random: SeededRandom): Later {
  const afterTurns = (turns: number, run: () => void) =>
    setImmediate(() => (turns > 1 ? afterTurns(turns - 1, run) : run()))
  return (run) =>
    random.pick([
      () => process.nextTick(run),
      () => queueMicrotask(run),
      () => afterTurns(1, run),
      () => afterTurns(4, run),
    ])()
}

/** Splits the bytes as clients do: a short head of a request, or a part of its records. */
function piecesOf(random: SeededRandom): Buffer[] {
  const pieces: Buffer[] = []
  for (let at = 0; at < BYTES.length; at += pieces.at(-1)!.length) {
    pieces.push(BYTES.subarray(at, at + random.pick([1, 60, 60, 5_000, 16_384, 100_000])))
  }
  return pieces
}

function sendAndEnd(socket: Socket, random: SeededRandom): void {
  const nothing = () => undefined
  const target = Buffer.alloc(100)
  socket.start({ readTarget: () => target, received: nothing, drained: nothing, closed: nothing })
  for (const piece of piecesOf(random)) socket.write([piece])
  socket.end()
}

async function simulated(random: SeededRandom): Promise<FitfulReceiver> {
  const world = new World(random.below(1_000_000))
  const network = new SimInternet(world).networkOf('node')
  const later: Later = (run) => world.schedule(random.below(3), 'later', run)
  const accepted: FitfulReceiver[] = []
  await network.listen('host', 1, (socket) =>
    accepted.push(new FitfulReceiver(socket, random, later)),
  )
  sendAndEnd(await world.finish(network.connect('host', 1), 1_000, 'a connection'), random)
  await world.finish(accepted[0]!.closing, 60_000, 'the end')
  return accepted[0]!
}

async function inMemory(random: SeededRandom): Promise<FitfulReceiver> {
  const [own, other] = socketPair(new NodeClock())
  sendAndEnd(other, random)
  return new FitfulReceiver(own, random, laterInNode(random))
}

function real(reading: ReadingWay, version?: 'TLSv1.2' | 'TLSv1.3') {
  const identity = { privateKey, certificateChain: certificate }
  const settings = version && {
    identity,
    protocols: [version],
    cipherSuites: [],
    clientAuth: 'none' as const,
  }
  return async (random: SeededRandom): Promise<FitfulReceiver> => {
    const accepted: FitfulReceiver[] = []
    const accept = (socket: Socket) => {
      onTestFinished(() => socket.destroy())
      accepted.push(new FitfulReceiver(socket, random, laterInNode(random)))
    }
    const network = new NodeNetwork({ logger: quietLogger, reading })
    const listener = await network.listen('127.0.0.1', 0, accept, settings)
    const place = { host: '127.0.0.1', port: listener.port, noDelay: true }
    const peer = version ? tls.connect({ ca: certificate, ...place }) : net.connect(place)
    onTestFinished(() => void peer.destroy())
    await once(peer.resume(), version ? 'secureConnect' : 'connect')
    for (const piece of piecesOf(random)) {
      peer.write(piece)
      if (random.oneIn(2)) await nextTurn()
    }
    peer.end()
    while (accepted.length === 0) await nextTurn()
    await listener.close()
    return accepted[0]!
  }
}

test.for([
  ['a simulated socket', simulated],
  ['a socket in memory', inMemory],
  ['TCP', real('user buffer')],
  ['TCP with data events', real('data')],
  ['TLS 1.2', real('user buffer', 'TLSv1.2')],
  ['TLS 1.2 with data events', real('data', 'TLSv1.2')],
  ['TLS 1.3', real('user buffer', 'TLSv1.3')],
  ['TLS 1.3 with data events', real('data', 'TLSv1.3')],
] as const)('%s delivers all bytes before its end, and none during a pause', async ([, open]) => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + RUNS; seed++) {
    const receiver = await open(new SeededRandom(seed))
    const error = await receiver.closing
    const isIntact = Buffer.concat(receiver.arrived).equals(BYTES)
    const outcome = { seed, error, isIntact, faults: [...receiver.faults] }
    expect(outcome).toEqual({ seed, error: undefined, isIntact: true, faults: [] })
  }
})
