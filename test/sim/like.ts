// Runs in which the brokers behave like a release of Kafka (`ottla.like`).
import type { FetchResponse } from '#protocol'
import { factsOf, type ReleaseFacts } from '../../src/config/like/facts.ts'
import { RELEASES, type Release } from '../../src/config/like/releases.ts'
import { hasHeader, sizeOf } from '../../src/records/batch.ts'
import type { Settings } from './broker.ts'
import type { Cast } from './workload/cast.ts'

const EVERY = 5
const SMALL_SEGMENT_BYTES = 2_000

/**
 * Returns the release of a seed, or null for none. Every fifth seed has one of those that the
 * workload can use. Nothing is drawn, so the other seeds run as if there were no releases.
 */
export function likeOfSeed(seed: number, { releases = RELEASES }: Cast): Release | null {
  if (seed % EVERY !== 0) return null
  const turn = seed / EVERY - 1
  // Each round begins with another release, or the tiered seeds would all have the same one.
  return releases[(turn + Math.floor(turn / RELEASES.length)) % releases.length] ?? null
}

/** Reports whether the release lets a client give a topic segments that a run can fill. */
export function takesSmallSegments(release: ReleaseFacts | undefined): boolean {
  return (release?.topic.get('segment.bytes')?.[2]?.min ?? 0) <= SMALL_SEGMENT_BYTES
}

/** Returns the settings for a release. If topics cannot ask for small segments, all get them. */
export function likeSettings(like: Release | null): Settings {
  if (like === null) return {}
  if (takesSmallSegments(factsOf(like))) return { 'ottla.like': like }
  return { 'ottla.like': like, 'log.segment.bytes': String(SMALL_SEGMENT_BYTES) }
}

/** Drops the last batch of each partition if the size limit has cut it off, as consumers do. */
export function withoutCutBatches(response: FetchResponse): FetchResponse {
  const responses = response.responses.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((data) => ({
      ...data,
      records: data.records && [wholeBatches(Buffer.concat(data.records))],
    })),
  }))
  return { ...response, responses }
}

/** A first batch that is cut off stays, and fails the run: the reader could never get past it. */
function wholeBatches(bytes: Buffer): Buffer {
  let end = 0
  while (hasHeader(bytes.subarray(end)) && end + sizeOf(bytes, end) <= bytes.length) {
    end += sizeOf(bytes, end)
  }
  return end === 0 ? bytes : bytes.subarray(0, end)
}
