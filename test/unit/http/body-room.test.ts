import { expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { BodyRoom } from '../../../src/http/body-room.ts'
import { ManualClock } from '../manual-clock.ts'

const MIB = 2 ** 20

/** Returns a room of so many MiB, and functions that put a body into it. */
function roomOf(mebibytes) {
  const { memory } = BrokerConfig.of({ 'ottla.memory.bytes': String(512 * MIB) })
  const resize = (size) => {
    memory.roomForServices = (40 + 8 * size) * MIB
  }
  resize(mebibytes)
  const clock = new ManualClock()
  const room = BodyRoom.of(memory, clock)
  const arriving = (address, size) => {
    const claim = room.claimFor(address)
    return { ...claim, waiting: claim.grow(size * MIB) }
  }
  const inUse = (address, size) => {
    const claim = room.claimFor(address)
    return { ...claim, waiting: claim.use(size * MIB) }
  }
  return { arriving, inUse, clock, resize }
}

it('a body waits for those in use, and gets room in the order of arrival', async () => {
  const { inUse } = roomOf(3)
  const [first, second, third] = ['a', 'b', 'c'].map((address) => inUse(address, 2))
  expect([first.waiting, second.waiting]).toEqual([undefined, expect.any(Promise)])
  expect(inUse('d', 1 / 16).waiting).toBeUndefined()
  first.release()
  expect(await Promise.race([third.waiting.then(() => 3), second.waiting.then(() => 2)])).toBe(2)
})

it.each(['a', 'b'])('one body of %s at a time may exceed what parts have filled', async (from) => {
  const { arriving, inUse } = roomOf(from === 'a' ? 6 : 3)
  if (from === 'a') inUse('other', 1 / 2)
  arriving('a', 3)
  const [first, second] = [arriving(from, 1), arriving(from, 1)]
  expect([first.waiting, first.grow(2 * MIB)]).toEqual([undefined, undefined])
  expect(second.waiting).toBeInstanceOf(Promise)
  first.release()
  await second.waiting
})

it('a body is refused after 5 s without room, and then holds none', async () => {
  const { inUse, clock } = roomOf(3)
  const [first, second] = [inUse('a', 2), inUse('b', 2)]
  clock.advance(5_000)
  await expect(second.waiting).rejects.toMatchObject({ status: 503 })
  first.release()
  expect([inUse('c', 2).waiting, inUse('d', 1).waiting]).toEqual([undefined, undefined])
})

it('a body that grows in use is refused at once', () => {
  const { inUse } = roomOf(3)
  const [, second] = [inUse('a', 2), inUse('b', 1)]
  expect(() => second.use(2 * MIB)).toThrow('too many large requests')
})

it('a waiting body gets the room that the broker has freed meanwhile', async () => {
  const { inUse, clock, resize } = roomOf(3)
  const [, second] = [inUse('a', 2), inUse('b', 2)]
  resize(4)
  clock.advance(5_000)
  await expect(second.waiting).resolves.toBeUndefined()
})

it('a request that closes while it waits takes no room', async () => {
  const { inUse } = roomOf(3)
  const [first, second] = [inUse('a', 2), inUse('b', 2)]
  second.release()
  first.release()
  await second.waiting
  expect([inUse('c', 2).waiting, inUse('d', 1).waiting]).toEqual([undefined, undefined])
})

it.each([
  [3, 3],
  [20, 10],
])('of a room of %d MiB, one address uses %d bodies of 1 MiB', (size, count) => {
  const { inUse } = roomOf(size)
  const bodies = Array.from({ length: size + 1 }, () => inUse('a', 1))
  expect(bodies.filter(({ waiting }) => waiting === undefined)).toHaveLength(count)
})
