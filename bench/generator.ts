/**
 * The load generator: a separate process that sends prebuilt frames over raw connections.
 * node bench/generator.ts '{"kind":"closed",…}'
 * Prints one JSON line with its measurements and its own processor use.
 */
import {
  apiVersionsFrame,
  baseOffsetOfProduceResponse,
  correlationIdAt,
  createTopicFrame,
  errorOfProduceResponse,
  fetchedRecords,
  fetchFrame,
  metadataFrame,
  produceFrame,
  recordBatch,
} from './frames.ts'
import type { Load, LoadOf, Measured, Target } from './load.ts'
import {
  Latencies,
  paced,
  pause,
  residentMegabytes,
  Stretch,
  until,
  warmPageCache,
} from './measuring.ts'
import { exchange, Peer } from './peer.ts'

/** During the warm-up, the server spends much of its time compiling its own code. */
const warmUpMs = Number(process.env['OTTLA_BENCH_WARM_SECONDS'] ?? 3) * 1000

async function run(load: Load): Promise<Partial<Measured>> {
  switch (load.kind) {
    case 'create-topic':
      return createTopic(load)
    case 'closed':
      return closedLoop(load)
    case 'open':
      return openLoop(load)
    case 'fill':
      return fill(load)
    case 'fetch':
      return fetchLoop(load)
    case 'end-to-end':
      return endToEnd(load)
    case 'connect':
      return connectAll(load)
    case 'hold':
      return hold(load)
    case 'beside-idle':
      return besideIdle(load)
    case 'fan-out':
      return fanOut(load)
    case 'mixed':
      return mixed(load)
  }
}

function framesFor(
  load: LoadOf<
    'closed' | 'open' | 'fill' | 'end-to-end' | 'fan-out' | 'hold' | 'beside-idle' | 'mixed'
  >,
): Buffer[] {
  const batch = recordBatch(load.records, load.recordBytes)
  return Array.from({ length: load.partitions }, (_, partition) =>
    produceFrame(load.topic, partition, batch, load.acks),
  )
}

function checked(load: Target, response: Buffer): void {
  if (load.topic === '') return // a baseline's answers have no meaning
  const errorCode = errorOfProduceResponse(response, Buffer.byteLength(load.topic))
  if (errorCode !== 0) throw new Error(`produce answered error ${errorCode}`)
}

async function createTopic(load: LoadOf<'create-topic'>): Promise<Partial<Measured>> {
  await exchange(load, createTopicFrame(load.topic, load.partitions))
  return {}
}

async function closedLoop(load: LoadOf<'closed'>): Promise<Partial<Measured>> {
  const frames = framesFor(load)
  const latencies = new Latencies()
  let counting = false
  let running = true
  let responses = 0
  const onResponse = (peer: Peer, response: Buffer) => {
    const started = peer.sentAt.shift()!
    if (counting) latencies.add(performance.now() - started)
    if (responses++ % 1024 === 0) checked(load, response)
    if (running) send(peer)
  }
  const send = (peer: Peer) => {
    peer.sentAt.push(performance.now())
    peer.send(peer.frame)
  }
  const peers = await connectInBursts({ ...load, burst: 500 }, onResponse, () => {})
  peers.forEach((peer, index) => {
    peer.frame = frames[index % frames.length]!
    for (let i = 0; i < load.depth; i++) send(peer)
  })
  await pause(warmUpMs)
  counting = true
  const stretch = new Stretch(load.pid)
  await pause(load.seconds * 1000)
  const rates = stretch.end(latencies.count)
  counting = false
  running = false
  for (const peer of peers) peer.close()
  return {
    ...rates,
    megabytesPerSecond: (rates.requestsPerSecond! * frames[0]!.length) / 1e6,
    ...latencies.percentiles(),
  }
}

/**
 * Calls `act` at `rate`, like `paced`, after a warm-up at five times that rate. V8 optimizes code
 * by the number of its calls, which takes most of a minute with a thousand requests per second. The
 * warm-up may be more than the server can take, and its backlog must not count as latency.
 */
async function pacedWhenWarm(
  rate: number,
  isAnswered: () => boolean,
  act: (intendedAt: number) => void,
) {
  const stop = paced(5 * rate, act)
  await pause(warmUpMs)
  stop()
  await until(isAnswered)
  return paced(rate, act)
}

async function openLoop(load: LoadOf<'open'>): Promise<Partial<Measured>> {
  const frames = framesFor(load)
  const latencies = new Latencies()
  let counting = false
  const onResponse = (peer: Peer, response: Buffer) => {
    checked(load, response)
    const at = peer.sentAt.shift()!
    if (counting) latencies.add(performance.now() - at)
  }
  const peers = await connectInBursts({ ...load, burst: 500 }, onResponse, () => {})
  let next = 0
  const isAnswered = () => peers.every(({ sentAt }) => sentAt.length === 0)
  const stop = await pacedWhenWarm(load.rate, isAnswered, (at) => {
    const peer = peers[next % peers.length]!
    peer.sentAt.push(at)
    peer.send(frames[next % frames.length]!)
    next++
  })
  counting = true
  const stretch = new Stretch(load.pid)
  await pause(load.seconds * 1000)
  const rates = stretch.end(latencies.count)
  stop()
  for (const peer of peers) peer.close()
  return { ...rates, ...latencies.percentiles() }
}

async function fill(load: LoadOf<'fill'>): Promise<Partial<Measured>> {
  const frames = framesFor(load)
  for (const frame of frames) {
    let left = Math.ceil((load.megabytes * 1e6) / frame.length)
    let done: () => void = () => {}
    const finished = new Promise<void>((resolve) => {
      done = resolve
    })
    let underWay = 0
    const peer = await Peer.connect(load, (self, response) => {
      checked(load, response)
      underWay--
      if (left > 0) {
        left--
        underWay++
        self.send(frame)
      } else if (underWay === 0) done()
    })
    for (; underWay < 3 && left > 0; underWay++, left--) peer.send(frame)
    await finished
    peer.close()
  }
  return {}
}

async function fetchLoop(load: LoadOf<'fetch'>): Promise<Partial<Measured>> {
  const topicBytes = Buffer.byteLength(load.topic)
  const fetchOffsetAt = (frame: Buffer) => frame.length - 8 - 4 - 4 - 4 - 2
  let bytes = 0
  let requests = 0
  let running = true
  const onResponse = (peer: Peer, response: Buffer) => {
    bytes += response.length
    requests++
    if (!running) return
    if (load.topic !== '') {
      const { nextOffset } = fetchedRecords(response, topicBytes)
      const offset = BigInt(nextOffset === -1 ? 0 : nextOffset)
      peer.frame.writeBigInt64BE(offset, fetchOffsetAt(peer.frame))
    }
    peer.send(peer.frame)
  }
  const peers = await connectInBursts({ ...load, burst: 500 }, onResponse, () => {})
  peers.forEach((peer, index) => {
    const partition = index % Math.max(load.partitions, 1)
    const { topic, maxBytes } = load
    peer.frame = fetchFrame({ topic, partition, offset: 0, maxBytes, minBytes: 0, maxWaitMs: 0 })
    peer.frame.writeInt32BE(index, correlationIdAt)
    peer.send(peer.frame)
  })
  await pause(warmUpMs)
  bytes = 0
  requests = 0
  const stretch = new Stretch(load.pid)
  await pause(load.seconds * 1000)
  const rates = stretch.end(requests)
  running = false
  for (const peer of peers) peer.close()
  return { ...rates, megabytesPerSecond: (rates.requestsPerSecond! * (bytes / requests)) / 1e6 }
}

async function endToEnd(load: LoadOf<'end-to-end'>): Promise<Partial<Measured>> {
  const frame = framesFor({ ...load, partitions: 1 })[0]!
  const topicBytes = Buffer.byteLength(load.topic)
  const latencies = new Latencies()
  const intended: number[] = []
  let firstOffset = -1
  let seen = 0
  let counting = false
  const producer = await Peer.connect(load, (_, response) => {
    checked(load, response)
    if (firstOffset === -1) firstOffset = baseOffsetOfProduceResponse(response, topicBytes)
  })
  producer.send(frame)
  await until(() => firstOffset !== -1)
  seen = firstOffset + load.records
  const consumer = await Peer.connect(load, (peer, response) => {
    const { nextOffset } = fetchedRecords(response, topicBytes)
    const now = performance.now()
    while (nextOffset !== -1 && seen < nextOffset) {
      const at = intended.shift()!
      if (counting) latencies.add(now - at)
      seen += load.records
    }
    peer.send(parkedFetch(load, seen))
  })
  consumer.send(parkedFetch(load, seen))
  const isConsumed = () => intended.length === 0
  const stop = await pacedWhenWarm(load.rate, isConsumed, (at) => {
    intended.push(at)
    producer.send(frame)
  })
  counting = true
  const stretch = new Stretch(load.pid)
  await pause(load.seconds * 1000)
  const rates = stretch.end(latencies.count)
  stop()
  producer.close()
  consumer.close()
  return { ...rates, ...latencies.percentiles() }
}

function parkedFetch(load: Target, offset: number): Buffer {
  return fetchFrame({
    topic: load.topic,
    partition: 0,
    offset,
    maxBytes: 1024 * 1024,
    minBytes: 1,
    maxWaitMs: 30_000,
  })
}

async function connectInBursts(
  load: Target & { connections: number; burst: number },
  onResponse: (peer: Peer, response: Buffer) => void,
  onConnected: (peer: Peer) => void,
): Promise<Peer[]> {
  const peers: Peer[] = []
  while (peers.length < load.connections) {
    const count = Math.min(load.burst, load.connections - peers.length)
    const burst = await Promise.all(
      Array.from({ length: count }, () => Peer.connect(load, onResponse)),
    )
    burst.forEach(onConnected)
    peers.push(...burst)
  }
  return peers
}

/**
 * Opens the connections, and waits for a response on each. `onMore` is called for every further
 * one.
 */
async function connectIdle(
  load: Target & { connections: number; burst: number },
  onMore: () => void = () => {},
): Promise<Peer[]> {
  const frame = apiVersionsFrame()
  let responses = 0
  const onResponse = () => {
    responses++
    if (responses > load.connections) onMore()
  }
  const peers = await connectInBursts(load, onResponse, (peer) => peer.send(frame))
  await until(() => responses === load.connections)
  return peers
}

async function connectAll(load: LoadOf<'connect'>): Promise<Partial<Measured>> {
  const stretch = new Stretch(load.pid)
  const peers = await connectIdle(load)
  const rates = stretch.end(load.connections)
  for (const peer of peers) peer.close()
  return rates
}

/** Long enough for the garbage collection of an idle server. */
const settleMs = 3000

async function hold(load: LoadOf<'hold'>): Promise<Partial<Measured>> {
  const end = await endAfterOneBatch(load)
  const before = residentMegabytes(load.pid)
  const stretch = new Stretch(load.pid)
  let fetched = 0
  const peers = await connectIdle(load, () => fetched++)
  await pause(settleMs)
  const idle = residentMegabytes(load.pid)
  const parked = parkedFetch(load, end)
  for (const peer of peers) peer.send(parked)
  await pause(settleMs)
  if (fetched > 0) throw new Error('a parked fetch answered without news')
  const waiting = residentMegabytes(load.pid)
  for (const peer of peers) peer.close()
  return {
    ...stretch.end(2 * load.connections),
    idleKilobytes: ((idle - before) * 1024) / load.connections,
    parkedKilobytes: ((waiting - before) * 1024) / load.connections,
  }
}

async function besideIdle(load: LoadOf<'beside-idle'>): Promise<Partial<Measured>> {
  const work = { ...load, kind: 'closed', connections: 1, depth: 1 } as const
  const alone = await closedLoop(work)
  const before = residentMegabytes(load.pid)
  const peers = await connectIdle(load)
  await pause(settleMs)
  const grownMegabytes = residentMegabytes(load.pid) - before
  const beside = await closedLoop(work)
  for (const peer of peers) peer.close()
  return { ...beside, grownMegabytes, aloneP99Us: alone.p99Us! }
}

/** Appends a batch and returns the offset after it. */
async function endAfterOneBatch(load: LoadOf<'hold' | 'fan-out'>): Promise<number> {
  const response = await exchange(load, framesFor({ ...load, partitions: 1 })[0]!)
  checked(load, response)
  return baseOffsetOfProduceResponse(response, Buffer.byteLength(load.topic)) + load.records
}

async function fanOut(load: LoadOf<'fan-out'>): Promise<Partial<Measured>> {
  const parked = parkedFetch(load, await endAfterOneBatch(load))
  let responses = 0
  const peers = await connectInBursts(
    load,
    () => responses++,
    (peer) => peer.send(parked),
  )
  await pause(1500) // time for all fetches to arrive and wait; none may be answered yet
  if (responses > 0) throw new Error('a parked fetch answered before anything was appended')
  const producer = await Peer.connect(load, (_, response) => checked(load, response))
  const stretch = new Stretch(load.pid)
  const begin = performance.now()
  producer.send(framesFor({ ...load, partitions: 1 })[0]!)
  await until(() => responses === load.connections)
  const elapsedMs = performance.now() - begin
  const rates = stretch.end(load.connections)
  producer.close()
  for (const peer of peers) peer.close()
  return { ...rates, elapsedMs }
}

async function mixed(load: LoadOf<'mixed'>): Promise<Partial<Measured>> {
  const frames = framesFor(load)
  const latencies = new Latencies()
  const requested: number[] = []
  let counting = false
  const producers = await Promise.all(
    Array.from({ length: 4 }, () => Peer.connect(load, (_, response) => checked(load, response))),
  )
  const metadata = metadataFrame(load.topic)
  const requester = await Peer.connect(load, () => {
    const at = requested.shift()!
    if (counting) latencies.add(performance.now() - at)
  })
  const topicBytes = Buffer.byteLength(load.topic)
  let fetchedBytes = 0
  const nextFetch = (index: number, offset: number) =>
    fetchFrame({
      topic: load.topic,
      partition: index % load.partitions,
      offset,
      maxBytes: 1024 * 1024,
      minBytes: 1,
      maxWaitMs: 100,
    })
  const fetchers = await Promise.all(
    Array.from({ length: load.fetchers }, (_, index) =>
      Peer.connect(load, (peer, response) => {
        fetchedBytes += response.length
        const { nextOffset } = fetchedRecords(response, topicBytes)
        const offset = nextOffset === -1 ? peer.fetchOffset : nextOffset
        peer.fetchOffset = offset
        peer.send(nextFetch(index, offset))
      }),
    ),
  )
  fetchers.forEach((peer, index) => {
    peer.send(nextFetch(index, 0))
  })
  let next = 0
  const stopProducing = paced(load.rate, () => {
    producers[next % producers.length]!.send(frames[next % frames.length]!)
    next++
  })
  const stopAsking = paced(load.metadataRate, (at) => {
    requested.push(at)
    requester.send(metadata)
  })
  await pause(warmUpMs)
  counting = true
  fetchedBytes = 0
  const stretch = new Stretch(load.pid)
  await pause(load.seconds * 1000)
  const rates = stretch.end(latencies.count)
  stopProducing()
  stopAsking()
  for (const peer of [...producers, ...fetchers, requester]) peer.close()
  return {
    ...rates,
    ...latencies.percentiles(),
    megabytesPerSecond: fetchedBytes / load.seconds / 1e6,
  }
}

const load = JSON.parse(process.argv[2] ?? '{}') as Load
if (load.warm) warmPageCache()
const measured = await run(load)
process.stdout.write(`${JSON.stringify(measured)}\n`, () => process.exit(0))
