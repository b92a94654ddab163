import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ProtocolError } from '#protocol'
import { FrameDecoder, ReadScratch } from '../../../src/wire/frame-decoder.ts'
import { FrameMemory } from '../../../src/wire/frame-memory.ts'

const KIB = 1024
const MIB = 1024 * KIB

function decoderOf(
  maxFrameBytes = 100 * MIB,
  memoryBytes = Number.MAX_VALUE,
): { decoder: FrameDecoder; memory: FrameMemory } {
  const memory = new FrameMemory(
    memoryBytes,
    () => {},
    () => {},
  )
  return { decoder: new FrameDecoder(new ReadScratch(), maxFrameBytes, memory), memory }
}

/** Hands `bytes` to the decoder as a socket would: into its targets, at most `most` at a time. */
function arrive(decoder: FrameDecoder, bytes: Buffer, most: number, each: () => void): void {
  let position = 0
  while (position < bytes.length) {
    const target = decoder.readTarget()
    const copied = bytes.copy(target, 0, position, Math.min(bytes.length, position + most))
    position += copied
    decoder.received(copied)
    each()
    decoder.keepRest()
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

function takeAll(decoder: FrameDecoder, into: Buffer[]): void {
  while (decoder.next()) {
    into.push(Buffer.from(decoder.bytes.subarray(decoder.start, decoder.end)))
    decoder.take()
  }
}

test('frames are returned unchanged, however the bytes are split and whenever they are taken', {
  tags: 'system',
}, async () => {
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
    // How many frames the owner takes when something arrives; the socket is paused while frames are
    // left.
    appetites: fc.array(fc.integer({ min: 0, max: 4 }), { minLength: 1, maxLength: 10 }),
    memoryBytes: fc.constantFrom(0, 100 * KIB, Number.MAX_VALUE),
  })
  await fc.assert(
    fc.property(scenario, ({ sizes, pieces, appetites, memoryBytes }) => {
      const { decoder, memory } = decoderOf(undefined, memoryBytes)
      const sent = sizes.map((size, index) => numbered(size, index))
      const stream = Buffer.concat(sent.map(frame))
      const taken: Buffer[] = []
      let position = 0
      for (let step = 0; position < stream.length; step++) {
        const most = pieces[step % pieces.length]!
        const target = decoder.readTarget()
        const copied = stream.copy(target, 0, position, Math.min(stream.length, position + most))
        position += copied
        decoder.received(copied)
        let appetite = appetites[step % appetites.length]!
        while (decoder.next() && appetite-- > 0) takeOne(decoder, taken)
        decoder.keepRest()
        if (step % 3 > 0) continue
        // The owner comes back to the frames left over; the socket has asked for its next target
        // before.
        decoder.readTarget()
        while (decoder.next()) takeOne(decoder, taken)
        decoder.keepRest()
      }
      while (decoder.next()) takeOne(decoder, taken)
      decoder.keepRest()
      expect(Buffer.concat(taken).equals(Buffer.concat(sent))).toBe(true)
      expect(taken.map((bytes) => bytes.length)).toEqual(sizes)
      expect(decoder.partialBytes).toBe(0)
      expect(memory.usedBytes).toBe(0)
    }),
    { numRuns: 300 },
  )
})

function takeOne(decoder: FrameDecoder, taken: Buffer[]): void {
  taken.push(Buffer.from(decoder.bytes.subarray(decoder.start, decoder.end)))
  decoder.take()
}

test('complete frames in the shared buffer are returned without a copy', () => {
  const { decoder, memory } = decoderOf()
  const stream = Buffer.concat([frame(numbered(100, 1)), frame(numbered(200, 2))])
  let borrowed = 0
  arrive(decoder, stream, stream.length, () => {
    while (decoder.next()) {
      if (decoder.borrowed) borrowed++
      decoder.take()
    }
  })
  expect(borrowed).toBe(2)
  expect(memory.usedBytes).toBe(0)
})

test('a frame larger than the shared buffer is read into its own', () => {
  const { decoder, memory } = decoderOf()
  const content = numbered(10 * MIB, 3)
  const taken: Buffer[] = []
  let directBytes = 0
  const stream = frame(content)
  let position = 0
  while (position < stream.length) {
    const target = decoder.readTarget()
    if (target.length !== 64 * KIB) directBytes += Math.min(target.length, 256 * KIB)
    const copied = stream.copy(target, 0, position, position + 256 * KIB)
    position += copied
    decoder.received(copied)
    while (decoder.next()) {
      expect(decoder.borrowed).toBe(false)
      taken.push(decoder.bytes.subarray(decoder.start, decoder.end))
      decoder.take()
    }
    decoder.keepRest()
  }
  expect(taken.length).toBe(1)
  expect(taken[0]!.equals(content)).toBe(true)
  expect(directBytes).toBeGreaterThan(9 * MIB)
  expect(memory.usedBytes).toBe(0)
})

test('a small frame that arrives in many pieces is not copied for each of them', () => {
  const { decoder, memory } = decoderOf()
  const content = numbered(16 * KIB, 5)
  const taken: Buffer[] = []
  const broker: number[] = []
  arrive(decoder, frame(content), KIB, () => {
    takeAll(decoder, taken)
    broker.push(decoder.readTarget().length)
  })
  expect(taken.map((one) => one.equals(content))).toEqual([true])
  // From the third piece on each goes to its place, and the frame moves once, to make room for its
  // rest.
  const moves = broker.slice(3, 15).filter((room, index) => room > broker[index + 2]!)
  expect(moves).toEqual([8 * KIB])
  expect(memory.usedBytes).toBe(0)
})

test('a length of 100 MiB and then silence holds at most 8 KiB', () => {
  const { decoder, memory } = decoderOf()
  const length = Buffer.alloc(4)
  length.writeInt32BE(100 * MIB)
  arrive(decoder, length, 4, () => expect(decoder.next()).toBe(false))
  expect(memory.usedBytes).toBeGreaterThan(0)
  expect(memory.usedBytes).toBeLessThanOrEqual(8 * KIB)
  arrive(decoder, numbered(20 * KIB, 0), KIB, () => expect(decoder.next()).toBe(false))
  expect(memory.usedBytes).toBeLessThanOrEqual(80 * KIB)
})

test('memory held for a growing frame stays in proportion to what has arrived', () => {
  const { decoder, memory } = decoderOf()
  const length = Buffer.alloc(4)
  length.writeInt32BE(100 * MIB)
  arrive(decoder, length, 4, () => {})
  let arrived = 0
  for (let step = 0; step < 100; step++) {
    arrive(decoder, numbered(100 * KIB, step), 64 * KIB, () => {})
    arrived += 100 * KIB
    expect(memory.usedBytes).toBeLessThanOrEqual(4 * arrived)
  }
  decoder.close()
  expect(memory.usedBytes).toBe(0)
})

test.each([0, -1, -2147483648, 1001, 2147483647])('a frame length of %i is refused', (length) => {
  const { decoder } = decoderOf(1000)
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(length)
  bytes.copy(decoder.readTarget())
  decoder.received(4)
  expect(() => decoder.next()).toThrow(ProtocolError)
})

test('frames that may not start yet are kept, together with the bytes after them', () => {
  const { decoder, memory } = decoderOf()
  const contents = [numbered(10, 1), numbered(20, 2), numbered(3000, 3)]
  const stream = Buffer.concat(contents.map(frame)).subarray(0, 1500)
  const taken: Buffer[] = []
  stream.copy(decoder.readTarget())
  decoder.received(stream.length)
  expect(decoder.next()).toBe(true)
  decoder.keepRest()
  expect(memory.usedBytes).toBe(1500)
  // Another connection uses the scratch meanwhile.
  decoder.readTarget().fill(0xee)
  takeAll(decoder, taken)
  decoder.keepRest()
  expect(taken).toEqual(contents.slice(0, 2))
  expect(decoder.partialBytes).toBe(1500 - 14 - 24)
  const rest = frame(contents[2]!).subarray(decoder.partialBytes)
  arrive(decoder, rest, rest.length, () => takeAll(decoder, taken))
  expect(taken[2]!.equals(contents[2]!)).toBe(true)
  expect(memory.usedBytes).toBe(0)
})

test('a large frame after another one is read into its own memory, except for its beginning', () => {
  const { decoder, memory } = decoderOf()
  const content = numbered(300 * KIB, 5)
  const stream = Buffer.concat([frame(content), frame(content)])
  const taken: Buffer[] = []
  arrive(decoder, stream, stream.length, () => takeAll(decoder, taken))
  expect(taken.every((one) => one.equals(content))).toBe(true)
  expect(taken.length).toBe(2)
  expect(decoder.readTarget().length).toBe(4 * KIB)
  arrive(decoder, frame(numbered(10, 1)), 14, () => takeAll(decoder, taken))
  expect(decoder.readTarget().length).toBe(64 * KIB)
  expect(memory.usedBytes).toBe(0)
})

test('a large frame after small ones has room at once if there was one as large before', () => {
  const { decoder } = decoderOf()
  const large = frame(numbered(300 * KIB, 5))
  const stream = [large, frame(numbered(10, 1)), frame(numbered(10, 2)), large.subarray(0, KIB)]
  arrive(decoder, Buffer.concat(stream), MIB, () => takeAll(decoder, []))
  expect(decoder.readTarget().length).toBe(large.length - KIB)
})

test('a very large length gets no more memory at once than any other', () => {
  const { decoder, memory } = decoderOf()
  arrive(decoder, frame(numbered(100 * KIB, 5)), 100 * KIB, () => takeAll(decoder, []))
  const promise = Buffer.alloc(4)
  promise.writeInt32BE(50 * MIB)
  arrive(decoder, promise, 4, () => takeAll(decoder, []))
  expect(memory.usedBytes).toBe(8 * KIB)
})

test('reads are short until one is full, and while memory is exhausted', () => {
  const nothing = () => undefined
  const memory = new FrameMemory(1000, nothing, nothing)
  const decoder = new FrameDecoder(new ReadScratch(), 10 * KIB, memory)
  expect(decoder.readTarget().length).toBe(4 * KIB)
  decoder.received(4 * KIB)
  expect(decoder.readTarget().length).toBe(64 * KIB)
  memory.charge(1001)
  expect(decoder.readTarget().length).toBe(4 * KIB)
})

test('a lack of memory is reported once, and then each release until it ends', () => {
  const told: string[] = []
  const memory = new FrameMemory(
    1000,
    () => told.push('exhausted'),
    () => told.push('released'),
  )
  memory.charge(1000)
  expect(memory.isExhausted).toBe(false)
  memory.charge(1)
  memory.charge(500)
  expect(told).toEqual(['exhausted'])
  memory.release(600)
  expect(memory.isExhausted).toBe(true)
  memory.release(100)
  expect(told).toEqual(['exhausted', 'released', 'released'])
  expect(memory.isExhausted).toBe(false)
  memory.release(801)
  expect(told.length).toBe(3)
})
