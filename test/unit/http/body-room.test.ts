import { expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { BodyRoom } from '../../../src/http/body-room.ts'
import { ManualClock } from '../manual-clock.ts'

const MIB = 2 ** 20

/** Returns a room of so many MiB, and a function that begins a body in it. */
function roomOf(mebibytes) {
  const { memory } = BrokerConfig.of({ 'ottla.memory.bytes': String(512 * MIB) })
  const resize = (size) => {
    memory.roomForServices = (40 + 8 * size) * MIB
  }
  resize(mebibytes)
  const clock = new ManualClock()
  const room = BodyRoom.of(memory, clock)
  const begin = (address, size) => {
    const claim = room.claimFor(address)
    return { ...claim, waiting: claim.announce(size * MIB, 16 * MIB) }
  }
  return { begin, clock, resize }
}

it('a body waits for room, and gets it in the order of arrival', async () => {
  const { begin } = roomOf(3)
  const [first, second, third] = ['a', 'b', 'c'].map((address) => begin(address, 2))
  expect(first.waiting).toBeUndefined()
  expect(begin('d', 1 / 16).waiting).toBeUndefined()
  first.release()
  expect(await Promise.race([third.waiting.then(() => 3), second.waiting.then(() => 2)])).toBe(2)
  second.release()
  await third.waiting
})

it('a body is refused after 5 s without room, and then holds none', async () => {
  const { begin, clock } = roomOf(3)
  const [first, second] = [begin('a', 2), begin('b', 2)]
  clock.advance(5_000)
  await expect(second.waiting).rejects.toMatchObject({ status: 503 })
  first.release()
  expect(begin('c', 3).waiting).toBeUndefined()
})

it('a waiting body gets the room that the broker has freed meanwhile', async () => {
  const { begin, clock, resize } = roomOf(3)
  const [, second] = [begin('a', 2), begin('b', 2)]
  resize(4)
  clock.advance(5_000)
  await expect(second.waiting).resolves.toBeUndefined()
})

it('a request that closes while it waits takes no room', async () => {
  const { begin } = roomOf(3)
  const [first, second] = [begin('a', 2), begin('b', 2)]
  second.release()
  first.release()
  await second.waiting
  expect(begin('c', 3).waiting).toBeUndefined()
})

it.each([
  [3, 3],
  [20, 10],
])('of a room of %d MiB, one address gets %d bodies of 1 MiB', (size, count) => {
  const { begin } = roomOf(size)
  const bodies = Array.from({ length: size + 1 }, () => begin('a', 1))
  expect(bodies.filter(({ waiting }) => waiting === undefined)).toHaveLength(count)
})

it('a body beyond the limit of its gateway is told the room only if that is less', () => {
  expect(() => roomOf(3).begin('a', 20)).toThrow(`at most ${3 * MIB} bytes`)
  expect(roomOf(18).begin('a', 20).waiting).toBeUndefined()
})
