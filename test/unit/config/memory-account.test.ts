import { expect, it } from 'vitest'
import { takeoverFactor } from '../../../src/broker/failover-growth.ts'
import {
  type Accumulating,
  SERVICES_BURST_BYTES,
  UNIT_BYTES,
} from '../../../src/config/account-rules.ts'
import { MIB } from '../../../src/config/keys/row.ts'
import { MemoryAccount } from '../../../src/config/memory-account.ts'

const GROUPS = 'ottla.groups.max'
const MEMBERS = 'ottla.group.memory.max.bytes'
const IDS = 'ottla.producer.ids.max'
const STORE = 'ottla.storage.memory.max.bytes'
const KINDS = Object.keys(UNIT_BYTES).filter((kind) => kind !== 'services') as Accumulating[]
const IDLE_MIB = 32

function accountIn(mib: number, { heapMib = 4_096, set = [] as string[], isOnDisk = false } = {}) {
  const account = new MemoryAccount({
    boundBytes: mib * MIB,
    heapBytes: () => heapMib * MIB,
    buffersBytes: (mib * MIB) / 2,
    isOnDisk,
    isSet: (kind) => set.includes(kind),
  })
  const hold = (kind: Accumulating, heldMib: number) =>
    account.meter(kind, () => (heldMib * MIB) / UNIT_BYTES[kind])
  const roomMib = (kind: Accumulating, held = 0) =>
    (account.roomFor(kind, held) * UNIT_BYTES[kind]) / MIB
  const measure = (heldMib: number, { heap = 24, isCollected = true, times = 30 } = {}) => {
    const measured = { heldBytes: heldMib * MIB, heapBytes: heap * MIB, isCollected }
    return Array.from({ length: times }, () => account.correct(measured)).at(-1)
  }
  return { account, hold, roomMib, measure }
}

it.each(KINDS)('%s alone fills three quarters of the bound, and stops no other kind', (kind) => {
  const { hold, roomMib } = accountIn(256)
  let mostMib = 0
  while (roomMib(kind) > 0) hold(kind, ++mostMib)
  expect(IDLE_MIB + mostMib).toBeGreaterThan(0.75 * 256)
  expect(IDLE_MIB + mostMib).toBeLessThan(0.85 * 256)
  expect(KINDS.filter((other) => roomMib(other) < 4)).toEqual([kind])
})

it('the files of partitions count, although no measurement has them', () => {
  const { account, hold, roomMib, measure } = accountIn(256, { isOnDisk: true })
  hold('ottla.partitions.per.broker.max', 135)
  expect(account.outsideBytes / MIB).toBeCloseTo(48, 0)
  measure(IDLE_MIB + 135, { heap: 159 })
  expect(roomMib('ottla.partitions.per.broker.max')).toBeLessThan(0)
})

it('each kind gets what the others leave', () => {
  const { hold, roomMib } = accountIn(512)
  for (const kind of [GROUPS, MEMBERS, STORE, 'services'] as const) hold(kind, 80)
  expect(roomMib(IDS)).toBeCloseTo(75, -1)
})

it('the broker takes nothing that the services hold, and little is kept free for them', () => {
  const { hold, roomMib } = accountIn(256)
  const roomsMib = [128, 170].map((heldMib) => {
    hold('services', heldMib + SERVICES_BURST_BYTES / MIB)
    return Math.round(roomMib(IDS))
  })
  expect(roomsMib).toEqual([43, 12])
})

it('one host is refused only when the node is short, and before the others', () => {
  const { account, hold, roomMib } = accountIn(256)
  hold(MEMBERS, 160)
  expect(roomMib(MEMBERS, account.countOf(MEMBERS))).toBeGreaterThan(0)
  hold(MEMBERS, 173)
  expect(roomMib(MEMBERS, account.countOf(MEMBERS))).toBeLessThan(0)
  expect(roomMib(MEMBERS)).toBeGreaterThan(0)
})

it('a node that has stored more than its bound keeps a reserve for each kind, and says what it needs', () => {
  const { account, hold, roomMib } = accountIn(256)
  hold(GROUPS, 170)
  expect(account.neededBytes).toBeUndefined()
  hold(GROUPS, 300)
  expect(KINDS.filter((kind) => roomMib(kind) < 4)).toEqual([GROUPS])
  const enough = accountIn(account.neededBytes! / MIB)
  enough.hold(GROUPS, 300)
  expect(enough.roomMib(GROUPS)).toBeGreaterThan(50)
})

it('a kind whose key is set is not refused, and leaves the others a part', () => {
  const { hold, roomMib } = accountIn(256, { set: [STORE] })
  hold(STORE, 200)
  expect([roomMib(STORE), roomMib(GROUPS) > 40]).toEqual([Infinity, true])
})

it('buffers shrink before anything is refused', () => {
  const { account, hold, roomMib } = accountIn(256)
  const shares = [40, 119, 165].map((mib) => {
    hold(GROUPS, mib)
    expect(roomMib(GROUPS)).toBeGreaterThan(0)
    account.reclaim()
    return account.shareOfBuffers
  })
  expect(shares).toEqual([1, expect.closeTo(0.5, 1), 0.25])
})

it('kinds that fit the bound do not fill the heap together', () => {
  const { account, hold, roomMib } = accountIn(4_096, { heapMib: 1_024 })
  hold(GROUPS, 500)
  expect(roomMib(IDS)).toBeLessThan(450)
  expect([account.limitingKey(IDS), roomMib(STORE)]).toEqual(['--max-old-space-size', Infinity])
})

it('a measurement corrects the estimate in both directions', () => {
  const { hold, roomMib, measure } = accountIn(256)
  hold(GROUPS, 190)
  expect(measure(IDLE_MIB + 120, { times: 1 })).toBe(false)
  expect(roomMib(GROUPS)).toBeGreaterThan(40)
  hold(GROUPS, 100)
  expect(measure(IDLE_MIB + 200, { times: 90 })).toBe(true)
  expect(roomMib(GROUPS)).toBeLessThan(0)
})

it.each([
  ['a burst of requests', 250, { times: 20 }],
  ['garbage', 170, { heap: 170, isCollected: false }],
  ['what buffers may take', 90, {}],
])('%s takes no room', (_, heldMib, options) => {
  const { roomMib, measure } = accountIn(256, { heapMib: 256 })
  measure(IDLE_MIB)
  const before = roomMib(GROUPS)
  measure(heldMib, options)
  expect(roomMib(GROUPS)).toBe(before)
})

it('the room that a node keeps for a takeover is used after it', () => {
  const { account, hold, roomMib } = accountIn(256)
  const orders = [
    [0, 1, 2],
    [1, 0, 2],
    [2, 0, 1],
    [0, 2, 1],
    [1, 2, 0],
    [2, 1, 0],
  ]
  const fail = (failedId?: number) => {
    const leaderOf = (replicas: number[]) => replicas.find((id) => id !== failedId)
    const partitions = orders.map((replicas) => ({ replicas, leaderId: leaderOf(replicas) }))
    account.takeoverFactor = () => takeoverFactor({ partitions }, 0)
  }
  fail()
  const mostMib = roomMib(MEMBERS)
  expect(mostMib).toBeCloseTo((roomMib(IDS) * 2) / 3)
  fail(2)
  hold(MEMBERS, 1.5 * (mostMib - 1))
  expect(roomMib(MEMBERS)).toBeGreaterThan(1)
})

it('the room of the services does not grow with what they take', () => {
  const { account, hold } = accountIn(256)
  const roomBytes = account.roomForServices
  hold('services', 60)
  expect(account.roomForServices).toBe(roomBytes)
  account.reclaim()
  expect(account.roomForServices).toBeLessThanOrEqual(roomBytes)
  expect(account.roomForServices).toBe(account.freeBytes + 60 * MIB)
})
