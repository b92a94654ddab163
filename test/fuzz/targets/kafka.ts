import assert from 'node:assert/strict'
import { crc32 } from 'node:zlib'
import { ProtocolError, readRequestHeader, serverCodecs } from '#protocol'
import { apis } from '../../../src/broker/api/table.ts'
import { hasHeader, stampCrc } from '../../../src/records/batch.ts'
import { CodecError } from '../../../src/records/codecs/codec.ts'
import { recordsOf } from '../../../src/records/decompress.ts'
import { batchOfMessages } from '../../../src/records/message-set.ts'
import { clientDefectOf, damageOf, walkRecords } from '../../../src/records/validate.ts'
import { FrameDecoder, ReadScratch } from '../../../src/wire/frame-decoder.ts'
import { FrameMemory } from '../../../src/wire/frame-memory.ts'
import { HeaderReader } from '../../../src/wire/header-reader.ts'
import { batchOf, oneRecord, recordOf } from '../../hostile/batches.ts'
import { COMPRESSORS } from '../../hostile/compressed-batches.ts'
import { FuzzCases, sentinelFrame } from '../../hostile/fuzz-cases.ts'
import { oneOf, type Parser } from '../parser.ts'

/** Decompression has a limit of its own. This one lies within the budget. */
const limits = { maxBytes: 2 ** 20, maxRatio: 1000 }
const scratch = new ReadScratch()
const records = Buffer.concat([...oneRecord, { value: Buffer.alloc(99, 'ab') }].map(recordOf))

/** The first byte is the size of the reads. The frames must be those of a plain loop. */
function splitFrames(input: Buffer): void {
  const [readBytes, stream] = [1 + (input[0] ?? 0) ** 2, input.subarray(1)]
  const nothing = () => {}
  const memory = new FrameMemory(2 ** 30, nothing, nothing)
  const decoder = new FrameDecoder(scratch, 2 ** 20, memory)
  let next = 0
  for (let at = 0, reads = 0; at < stream.length; reads++) {
    const length = stream.copy(decoder.readTarget(), 0, at, at + readBytes)
    at += length
    decoder.received(length)
    // A connection that is busy lets frames wait.
    const isBusy = reads % 3 === 1 && at < stream.length
    while (decoder.next() && !isBusy) {
      const start = next + 4
      next = start + stream.readInt32BE(next)
      assert.equal(stream.compare(decoder.bytes, decoder.start, decoder.end, start, next), 0)
      decoder.take()
    }
    decoder.keepRest()
  }
  assert(next + 4 > stream.length || next + 4 + stream.readInt32BE(next) > stream.length)
  decoder.close()
  assert.equal(memory.usedBytes, 0)
}

function readRequest(frame: Buffer): void {
  const header = new HeaderReader()
  header.readFixed(frame, 0, frame.length)
  const { apiKey, apiVersion } = header
  const codec = serverCodecs.get(apiKey)
  const [lowest, highest] = (codec && apis[codec.name]?.versions) ?? [0, -1]
  if (codec === undefined || apiVersion < lowest || apiVersion > highest) {
    throw new ProtocolError('not served')
  }
  const isFlexible = apiVersion >= codec.flexibleSince
  header.readRest(frame, 0, frame.length, isFlexible)
  const { bodyStart } = readRequestHeader(frame, 0, frame.length, isFlexible ? 2 : 1)
  assert.equal(header.bodyStart, bodyStart)
  codec.readRequest(frame, bodyStart, frame.length, apiVersion)
}

/** One request of each API that decodes. */
function requests(): Buffer[] {
  const cases = new FuzzCases(1)
  const frames = new Map<string, Buffer>()
  for (let count = 0; count < 1000; count++) {
    const { name, frame } = cases.next()
    try {
      readRequest(frame.subarray(4))
      frames.set(name, frame.subarray(4))
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
    }
  }
  return [...frames.values()]
}

function defectOf(batch: Buffer) {
  return (
    damageOf(batch) ??
    clientDefectOf(batch) ??
    walkRecords(recordsOf(batch, 0, limits), false).defect
  )
}

/** Length and checksum are put right, or nothing after them would be read. */
function checkBatch(input: Buffer): void {
  const batch = Buffer.from(input)
  if (hasHeader(batch)) {
    batch.writeInt32BE(batch.length - 12, 8)
    stampCrc(batch)
  }
  const defect = defectOf(batch)
  if (defect !== undefined) throw new ProtocolError(defect.message)
}

/** The input is a message from its magic on. What is accepted must become a valid batch. */
function convertMessage(message: Buffer): void {
  const set = Buffer.concat([Buffer.alloc(16), message])
  set.writeInt32BE(message.length + 4, 8)
  set.writeUInt32BE(crc32(message), 12)
  const batch = batchOfMessages(set, { maxBatchBytes: 2 ** 20, limits, gzipLevel: 1 })
  if ('errorCode' in batch) throw new ProtocolError(batch.message)
  assert.equal(defectOf(batch), undefined)
}

export const parsers: readonly Parser[] = [
  {
    name: 'frames',
    seeds: [1, 9].map((size) =>
      Buffer.concat([Buffer.of(size), sentinelFrame(1), sentinelFrame(2)]),
    ),
    isRefusal: oneOf(ProtocolError),
    run: splitFrames,
  },
  { name: 'requests', seeds: requests(), isRefusal: oneOf(ProtocolError), run: readRequest },
  {
    name: 'batches',
    seeds: [{ id: 0, compress: (bytes: Buffer) => bytes }, ...COMPRESSORS].map(({ id, compress }) =>
      batchOf([{}, {}], { attributes: id, timestampMs: 1, payload: compress(records) }),
    ),
    isRefusal: oneOf(ProtocolError, CodecError),
    run: checkBatch,
  },
  {
    name: 'messages of magic 0 and 1',
    seeds: ['0000ffffffff0000000176', '01000000000000000001000000016bffffffff'].map((hex) =>
      Buffer.from(hex, 'hex'),
    ),
    isRefusal: oneOf(ProtocolError),
    run: convertMessage,
  },
]
