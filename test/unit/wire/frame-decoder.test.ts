import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ProtocolError } from '#protocol'
import { FrameCutter, ReadScratch } from '../../../src/wire/frame-decoder.ts'
import { FrameMemory } from '../../../src/wire/frame-memory.ts'

const KIB = 1024
const MIB = 1024 * KIB

function cutterOf(
  maxFrameBytes = 100 * MIB,
  memoryBytes = Number.MAX_VALUE,
): { cutter: FrameCutter; memory: FrameMemory } {
  const memory = new FrameMemory(
    memoryBytes,
    () => {},
    () => {},
  )
  return { cutter: new FrameCutter(new ReadScratch(), maxFrameBytes, memory), memory }
}

/** Hands `bytes` to the cutter as a socket would: into its targets, at most `most` at a time. */
function arrive(cutter: FrameCutter, bytes: Buffer, most: number, each: () => void): void {
  let position = 0
  while (position < bytes.length) {
    const target = cutter.readTarget()
    const copied = bytes.copy(target, 0, position, Math.min(bytes.length, position + most))
    position += copied
    cutter.received(copied)
    each()
    cutter.keepRest()
  }
}

function frame(content: Buffer): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(content.length)
  return Buffer.concat([length, content])
}

function numbered(length: number, seed: number): Buffer {
  const content = Buffer.alloc(length)
  for (let index = 0; index < length; index++) content[index] = (index * 31 + seed) & 255
  return content
}

function takeAll(cutter: FrameCutter, into: Buffer[]): void {
  while (cutter.next()) {
    into.push(Buffer.from(cutter.bytes.subarray(cutter.start, cutter.end)))
    cutter.take()
  }
}

test('frames are returned unchanged, however the bytes are split and whenever they are taken', () => {
  const sizes = fc.oneof(
    { weight: 6, arbitrary: fc.integer({ min: 1, max: 300 }) },
    { weight: 2, arbitrary: fc.integer({ min: 4000, max: 5000 }) },
    { weight: 1, arbitrary: fc.integer({ min: 30 * KIB, max: 34 * KIB }) },
    { weight: 1, arbitrary: fc.integer({ min: 60 * KIB, max: 300 * KIB }) },
  )
  const scenario = fc.record({
    sizes: fc.array(sizes, { minLength: 1, maxLength: 30 }),
    pieces: fc.array(
      fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 80 * KIB })),
      { minLength: 1, maxLength: 20 },
    ),
    // How many frames the owner takes when something arrives; the socket is paused while frames are left.
    appetites: fc.array(fc.integer({ min: 0, max: 4 }), { minLength: 1, maxLength: 10 }),
    memoryBytes: fc.constantFrom(0, 100 * KIB, Number.MAX_VALUE),
  })
  fc.assert(
    fc.property(scenario, ({ sizes, pieces, appetites, memoryBytes }) => {
      const { cutter, memory } = cutterOf(undefined, memoryBytes)
      const sent = sizes.map((size, index) => numbered(size, index))
      const stream = Buffer.concat(sent.map(frame))
      const taken: Buffer[] = []
      let position = 0
      for (let step = 0; position < stream.length; step++) {
        const most = pieces[step % pieces.length]!
        const target = cutter.readTarget()
        const copied = stream.copy(target, 0, position, Math.min(stream.length, position + most))
        position += copied
        cutter.received(copied)
        let appetite = appetites[step % appetites.length]!
        while (cutter.next() && appetite-- > 0) takeOne(cutter, taken)
        cutter.keepRest()
        if (step % 3 > 0) continue
        // The owner comes back to the frames left over; the socket has asked for its next target before.
        cutter.readTarget()
        while (cutter.next()) takeOne(cutter, taken)
        cutter.keepRest()
      }
      while (cutter.next()) takeOne(cutter, taken)
      cutter.keepRest()
      expect(Buffer.concat(taken).equals(Buffer.concat(sent))).toBe(true)
      expect(taken.map((bytes) => bytes.length)).toEqual(sizes)
      expect(cutter.partialBytes).toBe(0)
      expect(memory.usedBytes).toBe(0)
    }),
    { numRuns: 300 },
  )
})

function takeOne(cutter: FrameCutter, taken: Buffer[]): void {
  taken.push(Buffer.from(cutter.bytes.subarray(cutter.start, cutter.end)))
  cutter.take()
}

test('complete frames in the shared buffer are returned without a copy', () => {
  const { cutter, memory } = cutterOf()
  const stream = Buffer.concat([frame(numbered(100, 1)), frame(numbered(200, 2))])
  let borrowed = 0
  arrive(cutter, stream, stream.length, () => {
    while (cutter.next()) {
      if (cutter.borrowed) borrowed++
      cutter.take()
    }
  })
  expect(borrowed).toBe(2)
  expect(memory.usedBytes).toBe(0)
})

test('a frame larger than the shared buffer is read into its own', () => {
  const { cutter, memory } = cutterOf()
  const content = numbered(10 * MIB, 3)
  const taken: Buffer[] = []
  let directBytes = 0
  const stream = frame(content)
  let position = 0
  while (position < stream.length) {
    const target = cutter.readTarget()
    if (target.length !== 64 * KIB) directBytes += Math.min(target.length, 256 * KIB)
    const copied = stream.copy(target, 0, position, position + 256 * KIB)
    position += copied
    cutter.received(copied)
    while (cutter.next()) {
      expect(cutter.borrowed).toBe(false)
      taken.push(cutter.bytes.subarray(cutter.start, cutter.end))
      cutter.take()
    }
    cutter.keepRest()
  }
  expect(taken.length).toBe(1)
  expect(taken[0]!.equals(content)).toBe(true)
  expect(directBytes).toBeGreaterThan(9 * MIB)
  expect(memory.usedBytes).toBe(0)
})

test('a small frame that arrives in many pieces is not copied for each of them', () => {
  const { cutter, memory } = cutterOf()
  const content = numbered(16 * KIB, 5)
  const taken: Buffer[] = []
  const rooms: number[] = []
  arrive(cutter, frame(content), KIB, () => {
    takeAll(cutter, taken)
    rooms.push(cutter.readTarget().length)
  })
  expect(taken.map((one) => one.equals(content))).toEqual([true])
  // From the third piece on each goes to its place, and the frame moves once, to make room for its rest.
  const moves = rooms.slice(3, 15).filter((room, index) => room > rooms[index + 2]!)
  expect(moves).toEqual([8 * KIB])
  expect(memory.usedBytes).toBe(0)
})

test('H2: a length of 100 MiB and then silence holds at most 8 KiB', () => {
  const { cutter, memory } = cutterOf()
  const length = Buffer.alloc(4)
  length.writeInt32BE(100 * MIB)
  arrive(cutter, length, 4, () => expect(cutter.next()).toBe(false))
  expect(memory.usedBytes).toBeGreaterThan(0)
  expect(memory.usedBytes).toBeLessThanOrEqual(8 * KIB)
  arrive(cutter, numbered(20 * KIB, 0), KIB, () => expect(cutter.next()).toBe(false))
  expect(memory.usedBytes).toBeLessThanOrEqual(80 * KIB)
})

test('memory held for a growing frame stays in proportion to what has arrived', () => {
  const { cutter, memory } = cutterOf()
  const length = Buffer.alloc(4)
  length.writeInt32BE(100 * MIB)
  arrive(cutter, length, 4, () => {})
  let arrived = 0
  for (let step = 0; step < 100; step++) {
    arrive(cutter, numbered(100 * KIB, step), 64 * KIB, () => {})
    arrived += 100 * KIB
    expect(memory.usedBytes).toBeLessThanOrEqual(4 * arrived)
  }
  cutter.close()
  expect(memory.usedBytes).toBe(0)
})

test.each([0, -1, -2147483648, 1001, 2147483647])(
  'H1: a frame length of %i is refused',
  (length) => {
    const { cutter } = cutterOf(1000)
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(length)
    bytes.copy(cutter.readTarget())
    cutter.received(4)
    expect(() => cutter.next()).toThrow(ProtocolError)
  },
)

test('frames that may not start yet are kept, together with the bytes after them', () => {
  const { cutter, memory } = cutterOf()
  const contents = [numbered(10, 1), numbered(20, 2), numbered(3000, 3)]
  const stream = Buffer.concat(contents.map(frame)).subarray(0, 1500)
  const taken: Buffer[] = []
  stream.copy(cutter.readTarget())
  cutter.received(stream.length)
  expect(cutter.next()).toBe(true)
  cutter.keepRest()
  expect(memory.usedBytes).toBe(1500)
  // Another connection uses the scratch meanwhile.
  cutter.readTarget().fill(0xee)
  takeAll(cutter, taken)
  cutter.keepRest()
  expect(taken).toEqual(contents.slice(0, 2))
  expect(cutter.partialBytes).toBe(1500 - 14 - 24)
  const rest = frame(contents[2]!).subarray(cutter.partialBytes)
  arrive(cutter, rest, rest.length, () => takeAll(cutter, taken))
  expect(taken[2]!.equals(contents[2]!)).toBe(true)
  expect(memory.usedBytes).toBe(0)
})

test('a large frame after another one is read into its own memory, except for its beginning', () => {
  const { cutter, memory } = cutterOf()
  const content = numbered(300 * KIB, 5)
  const stream = Buffer.concat([frame(content), frame(content)])
  const taken: Buffer[] = []
  arrive(cutter, stream, stream.length, () => takeAll(cutter, taken))
  expect(taken.every((one) => one.equals(content))).toBe(true)
  expect(taken.length).toBe(2)
  expect(cutter.readTarget().length).toBe(4 * KIB)
  arrive(cutter, frame(numbered(10, 1)), 14, () => takeAll(cutter, taken))
  expect(cutter.readTarget().length).toBe(64 * KIB)
  expect(memory.usedBytes).toBe(0)
})

test('a large frame after small ones has room at once if there was one as large before', () => {
  const { cutter } = cutterOf()
  const large = frame(numbered(300 * KIB, 5))
  const stream = [large, frame(numbered(10, 1)), frame(numbered(10, 2)), large.subarray(0, KIB)]
  arrive(cutter, Buffer.concat(stream), MIB, () => takeAll(cutter, []))
  expect(cutter.readTarget().length).toBe(large.length - KIB)
})

test('a very large length gets no more memory at once than any other', () => {
  const { cutter, memory } = cutterOf()
  arrive(cutter, frame(numbered(100 * KIB, 5)), 100 * KIB, () => takeAll(cutter, []))
  const promise = Buffer.alloc(4)
  promise.writeInt32BE(50 * MIB)
  arrive(cutter, promise, 4, () => takeAll(cutter, []))
  expect(memory.usedBytes).toBe(8 * KIB)
})

test('a lack of memory and its end are reported once each', () => {
  const told: string[] = []
  const memory = new FrameMemory(
    1000,
    () => told.push('exhausted'),
    () => told.push('relieved'),
  )
  memory.charge(1000)
  expect(memory.isExhausted).toBe(false)
  memory.charge(1)
  memory.charge(500)
  expect(told).toEqual(['exhausted'])
  memory.release(600)
  expect(memory.isExhausted).toBe(true)
  memory.release(100)
  expect(told).toEqual(['exhausted', 'relieved'])
  memory.release(801)
  expect(told.length).toBe(2)
})
