import { readFetchRequest, Writer, writeFetchRequest } from '#protocol'

const partitionCount = 50
const version = 12

/**
 * Measures the generated decoder of Fetch v12 and one written by hand for exactly this request, in
 * nanoseconds.
 */
export function codecRatio(): { value: number; baseline: number; ratio: number } {
  const writer = new Writer()
  writeFetchRequest(
    writer,
    {
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: 52_428_800,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [
        {
          topic: 'orders',
          partitions: Array.from({ length: partitionCount }, (_, partition) => ({
            partition,
            currentLeaderEpoch: 3,
            fetchOffset: 1_000_000 + partition,
            lastFetchedEpoch: 3,
            logStartOffset: -1,
            partitionMaxBytes: 1_048_576,
          })),
        },
      ],
      forgottenTopicsData: [],
      rackId: '',
    },
    version,
  )
  const bytes = Buffer.concat(writer.finish())
  const generated = () =>
    readFetchRequest(bytes, 0, bytes.length, version).topics[0]!.partitions.length
  const written = () => readByHand(bytes).partitions.length
  time(generated)
  time(written)
  const baseline = time(written)
  const value = time(generated)
  return { value, baseline, ratio: value / baseline }
}

function time(decode: () => number): number {
  const count = 20_000
  const begin = process.hrtime.bigint()
  for (let i = 0; i < count; i++)
    if (decode() !== partitionCount) throw new Error('decoded wrongly')
  return Number(process.hrtime.bigint() - begin) / count
}

interface ByHand {
  topic: string
  partitions: object[]
  numbers: number[]
  rackId: string
}

function readByHand(b: Buffer): ByHand {
  let p = 0
  const int32 = () => {
    const value = (b[p]! << 24) | (b[p + 1]! << 16) | (b[p + 2]! << 8) | b[p + 3]!
    p += 4
    return value
  }
  const numbers = [int32(), int32(), int32(), int32(), b[p++]!, int32(), int32()]
  p++ // one topic
  const topicLength = b[p++]! - 1
  const topic = b.toString('latin1', p, p + topicLength)
  p += topicLength
  const count = b[p++]! - 1
  const partitions: object[] = new Array(count)
  for (let i = 0; i < count; i++) {
    const partition = (b[p]! << 24) | (b[p + 1]! << 16) | (b[p + 2]! << 8) | b[p + 3]!
    const currentLeaderEpoch = (b[p + 4]! << 24) | (b[p + 5]! << 16) | (b[p + 6]! << 8) | b[p + 7]!
    const fetchOffset =
      ((b[p + 8]! << 24) | (b[p + 9]! << 16) | (b[p + 10]! << 8) | b[p + 11]!) * 2 ** 32 +
      (((b[p + 12]! << 24) | (b[p + 13]! << 16) | (b[p + 14]! << 8) | b[p + 15]!) >>> 0)
    const lastFetchedEpoch =
      (b[p + 16]! << 24) | (b[p + 17]! << 16) | (b[p + 18]! << 8) | b[p + 19]!
    const logStartOffset =
      ((b[p + 20]! << 24) | (b[p + 21]! << 16) | (b[p + 22]! << 8) | b[p + 23]!) * 2 ** 32 +
      (((b[p + 24]! << 24) | (b[p + 25]! << 16) | (b[p + 26]! << 8) | b[p + 27]!) >>> 0)
    const partitionMaxBytes =
      (b[p + 28]! << 24) | (b[p + 29]! << 16) | (b[p + 30]! << 8) | b[p + 31]!
    p += 33
    partitions[i] = {
      partition,
      currentLeaderEpoch,
      fetchOffset,
      lastFetchedEpoch,
      logStartOffset,
      partitionMaxBytes,
    }
  }
  p++ // no tags of the topic
  p++ // no forgotten topics
  const rackLength = b[p++]! - 1
  return { topic, partitions, numbers, rackId: b.toString('latin1', p, p + rackLength) }
}
