import { describe, expect, it } from 'vitest'
import { randomUuid } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { KEEP_OUT, Lease } from '../../../../src/broker/tiered/lease.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { SimulatedBucket } from '../../../sim/object-store.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { ManualClock, turns } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

const LEASE_MS = 30_000
const STEP_MS = 1_500
const KEY = 'cluster/lease-0'
const random = new SeededRandom(1)

/** The metadata that the nodes of one cluster share. */
class Cluster {
  readonly metadata = new MetadataStore('cluster')

  constructor(original?: Cluster) {
    const { records, endOffset } = original?.metadata.snapshot() ?? { records: [], endOffset: 0 }
    this.metadata.load(records, endOffset)
    this.metadata.announce()
  }

  register(brokerId: number, fenced = false, incarnationId = randomUuid(random)): void {
    const record = { type: 'RegisterBrokerRecord', brokerId, incarnationId, rack: null, fenced }
    this.metadata.committed([record as never], this.metadata.current.offset)
  }
}

class NamedDisk extends MemoryDisk {
  readonly #id = randomUuid(random)
  identityOf = () => this.#id
}

/** A bucket, and processes whose clocks advance together. */
class Scene {
  readonly bucket = new SimulatedBucket(new ManualClock(), random)
  readonly cluster = new Cluster()
  readonly running = new Set<ManualClock>()

  async start({ cluster = this.cluster, nodeId = 1, disk = new NamedDisk() } = {}) {
    cluster.register(nodeId)
    disk.makeDirectory('/data')
    const [clock, log] = [new ManualClock(), [] as LogLine[]]
    const store = this.bucket.connect()
    const lease = new Lease({
      ...{ store, clock, disk, directory: '/data', metadata: cluster.metadata },
      logger: recordingLogger(log),
      config: BrokerConfig.of({ 'node.id': String(nodeId) }),
      origin: () => 'origin',
      requireOwner: async () => {},
      onHeld: () => {},
    })
    this.running.add(clock)
    lease.start()
    await turns(1)
    const keepsOut = () => disk.readWhole(`/data/${KEEP_OUT}`) !== undefined
    return { lease, clock, log, disk, cluster, nodeId, keepsOut, kill: () => lease.stop() }
  }

  copy(nodeId = 1) {
    return this.start({ cluster: new Cluster(this.cluster), nodeId })
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      for (const clock of this.running) clock.advance(STEP_MS)
      await turns(1)
    }
  }
}

describe('a single node', () => {
  it.each(['stops', 'is killed'])('gets the bucket back from a copy after it %s', async (end) => {
    const scene = new Scene()
    const original = await scene.start()
    const copy = await scene.copy()
    expect(copy.lease.state).toBe('waiting')
    await expect(copy.lease.require()).rejects.toThrow('waits for the lease')
    await scene.pass(LEASE_MS / 3)
    await expect(copy.lease.require()).rejects.toThrow('locked out')
    expect(copy.log.map(({ level }) => level)).toEqual(['warn', 'error'])

    await (end === 'stops' ? original.lease.leave() : original.kill())
    copy.kill()
    const again = await scene.start(copy)
    await scene.pass(2 * LEASE_MS)
    expect(again.lease.state).toBe('locked out')
    expect((await scene.start(original)).lease.state).toBe('held')
  })

  it('is not locked out by a late write of its own last process', async () => {
    const scene = new Scene()
    const first = await scene.start()
    const before = scene.bucket.get(KEY)!.body
    await first.lease.leave()
    const late = scene.bucket.get(KEY)!.body
    scene.bucket.set(KEY, before)
    scene.bucket.faultOf = ({ operation }) => {
      if (operation !== 'write') return undefined
      scene.bucket.faultOf = () => undefined
      scene.bucket.set(KEY, late)
      return undefined
    }
    expect((await scene.start(first)).lease.state).toBe('held')
  })

  it('locks a copy out that sees only its stop', async () => {
    const scene = new Scene()
    const original = await scene.start()
    const copy = await scene.copy()
    await original.lease.leave()
    await scene.pass(2 * LEASE_MS)
    expect(copy.lease.state).toBe('locked out')
    copy.kill()
    await copy.disk.remove(`/data/${KEEP_OUT}`)
    expect((await scene.start(copy)).lease.state).toBe('held')
  })

  it('is followed at once after a stop, and after a kill once its lease has run out', async () => {
    const scene = new Scene()
    await (await scene.start()).lease.leave()
    const second = await scene.copy()
    expect(second.lease.state).toBe('held')
    second.kill()
    const third = await scene.copy()
    await scene.pass(LEASE_MS - STEP_MS)
    expect(third.lease.state).toBe('waiting')
    await scene.pass(STEP_MS)
    await third.lease.require()
  })

  it.each(['fail', 'hang'] as const)('keeps the lease while all calls %s', async (fault) => {
    const scene = new Scene()
    const copy = await scene.start().then(() => scene.copy())
    scene.bucket.outage = fault
    await scene.pass(2 * LEASE_MS)
    scene.bucket.release()
    await scene.pass(LEASE_MS)
    expect(copy.lease.state).toBe('locked out')
  })

  it.each(['suspended', 'asleep'])('asks again after it was %s for too long', async (how) => {
    const scene = new Scene()
    const { lease, clock, keepsOut } = await scene.start()
    const wake = () => {
      if (how === 'asleep') clock.wallClockShiftMs += 2 * LEASE_MS
      else clock.pause(2 * LEASE_MS)
      return lease.require()
    }
    await wake()
    scene.running.delete(clock)
    const successor = await scene.copy()
    await scene.pass(2 * LEASE_MS)
    await expect(wake()).rejects.toThrow('locked out')
    expect([successor.lease.state, keepsOut()]).toEqual(['held', true])
  })

  it.each(['missing', 'damaged', 'older'])('mends a lease that is %s', async (fault) => {
    const scene = new Scene()
    await (await scene.start()).lease.leave()
    const older = scene.bucket.get(KEY)!.body
    const original = await scene.start()
    const copy = await scene.copy()
    await scene.pass(LEASE_MS)
    if (fault === 'missing') scene.bucket.remove(KEY)
    else if (fault === 'damaged') scene.bucket.damage(KEY)
    else scene.bucket.set(KEY, older)
    await scene.pass(2 * LEASE_MS)
    expect([original.lease.state, copy.lease.state]).toEqual(['held', 'locked out'])
    expect(original.log).toMatchObject([{ message: expect.stringContaining('replacing it') }])
  })

  it('waits for a damaged lease to run out', async () => {
    const scene = new Scene()
    await (await scene.start()).lease.leave()
    scene.bucket.damage(KEY)
    const { lease } = await scene.start()
    expect(lease.state).toBe('waiting')
    await scene.pass(LEASE_MS)
    expect(lease.state).toBe('held')
  })
})

describe('three nodes', () => {
  async function three() {
    const scene = new Scene()
    const nodes = []
    for (const nodeId of [1, 2, 3]) nodes.push(await scene.start({ nodeId }))
    await scene.pass(LEASE_MS)
    return { scene, nodes }
  }

  it('share the renewals, and let in a node on another machine', async () => {
    const { scene, nodes } = await three()
    scene.bucket.calls.length = 0
    await scene.pass(LEASE_MS)
    expect(scene.bucket.calls.filter(({ operation }) => operation === 'read').length).toBeLessThan(
      30,
    )
    nodes[0]!.kill()
    const moved = await scene.start({ nodeId: 1 })
    await scene.pass(STEP_MS)
    await Promise.all([moved, ...nodes.slice(1)].map(({ lease }) => lease.require()))
    expect(moved.keepsOut()).toBe(false)
  })

  it('start without a warning, though one has to wait until it is listed', async () => {
    const scene = new Scene()
    const first = await scene.start()
    scene.bucket.faultOf = ({ operation }) => (operation === 'write' ? 'fail' : undefined)
    const second = await scene.start({ nodeId: 2 })
    expect(second.lease.state).toBe('waiting')
    scene.bucket.faultOf = () => undefined
    await scene.pass(2 * STEP_MS)
    expect(second.lease.state).toBe('held')
    expect([...first.log, ...second.log].filter(({ level }) => level !== 'info')).toEqual([])
  })

  it('warn once in the copy of one that nobody lists, before it takes the lease', async () => {
    const scene = new Scene()
    const first = await scene.start()
    first.kill()
    const copy = await scene.copy(2)
    await scene.pass(LEASE_MS / 2)
    expect(copy.lease.state).toBe('waiting')
    expect(copy.log).toMatchObject([
      { level: 'warn', message: expect.stringMatching(/--rehearse/) },
    ])
  })

  it('keep out the copy of one that is stopped, also in a copy of the cluster', async () => {
    const { scene, nodes } = await three()
    await nodes[2]!.lease.leave()
    const copy = await scene.copy(3)
    await scene.pass(2 * LEASE_MS)
    expect(copy.lease.state).toBe('locked out')
    await Promise.all(nodes.slice(0, 2).map(({ lease }) => lease.leave()))
    await scene.pass(2 * LEASE_MS)
    expect(copy.lease.state).toBe('locked out')
  })

  it('give the lease up with the last that runs', async () => {
    const { scene, nodes } = await three()
    nodes[0]!.kill()
    scene.cluster.register(1, true, scene.cluster.metadata.current.brokers.get(1)?.incarnationId)
    await Promise.all(nodes.slice(1).map(({ lease }) => lease.leave()))
    expect((await scene.copy()).lease.state).toBe('held')
  })

  it('let in one of their own that was locked out by mistake', async () => {
    const { scene, nodes } = await three()
    nodes[0]!.kill()
    await nodes[0]!.disk.replaceWhole(`/data/${KEEP_OUT}`, Buffer.alloc(0))
    const again = await scene.start(nodes[0])
    await scene.pass(LEASE_MS / 3)
    expect([again.lease.state, again.keepsOut()]).toEqual(['held', false])
  })
})
