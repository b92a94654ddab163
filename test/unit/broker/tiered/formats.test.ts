import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import {
  agreeBelow,
  formatRemotePart,
  parseRemotePart,
  UNKNOWN_REMOTE_PART,
} from '../../../../src/broker/log/remote-part.ts'
import { divergenceOf } from '../../../../src/broker/tiered/divergence.ts'
import { expiredUpTo, fold, splitAt } from '../../../../src/broker/tiered/entry-tree.ts'
import {
  decodeManifest,
  decodePage,
  encodeManifest,
  encodePage,
  type Manifest,
  type ManifestEntry,
} from '../../../../src/broker/tiered/manifest.ts'
import { UnreadableObject } from '../../../../src/broker/tiered/owner.ts'
import {
  decodeSegmentIndex,
  encodeSegmentIndex,
} from '../../../../src/broker/tiered/segment-index.ts'

const sample = (name: string) => readFileSync(new URL(`samples/${name}`, import.meta.url))

/** The segment with the offsets from `10 * at` on. */
function segment(at: number): ManifestEntry {
  const times = { maxTimestampMs: 1_000 + at, newestMs: 1_000 + at }
  const offsets = { baseOffset: 10 * at, endOffset: 10 * at + 10 }
  const id = '3-0123456789abcdef'
  return { id, level: 0, sizeBytes: 700, segmentCount: 1, indexBytes: 106, ...offsets, ...times }
}

const page = { ...segment(1), level: 1, baseOffset: 0, segmentCount: 2, sizeBytes: 1_400 }
const manifest: Manifest = {
  clusterId: 'cluster',
  topicId: 'AAAAAAAAQACAAAAAAAAAAQ',
  partition: 2,
  sequence: 5,
  leaderEpoch: 3,
  metadataOffset: 77,
  isDeleted: false,
  topic: { name: 'orders', partitionCount: 3, replicationFactor: 1, configs: [['a', 'ä']] },
  logStartOffset: 4,
  endOffset: 30,
  completeMs: 2_000,
  epochs: [{ epoch: 3, startOffset: 4 }],
  aborts: [{ producerId: 7, firstOffset: 8, lastOffset: 10 }],
  entries: [{ ...page, indexBytes: 0 }, segment(2)],
}
const index = {
  blocks: [
    { position: 0, sizeBytes: 300, endOffset: 24, maxTimestampMs: -1, checksum: 0xfedcba98 },
    { position: 300, sizeBytes: 400, endOffset: 30, maxTimestampMs: 1_002, checksum: 1 },
  ],
  aborted: [{ producerId: 2 ** 40, firstOffset: 15, lastOffset: 33 }],
}
const part = { startOffset: 4, newestMs: 1_002, epochs: manifest.epochs }
const entries = [segment(0), segment(1)]

const formats = [
  ['manifest', manifest, encodeManifest(manifest), (it: Buffer) => decodeManifest(manifest, it)],
  ['page', entries, encodePage(entries), (it: Buffer) => decodePage('key', it, page)],
  [
    'index',
    index,
    encodeSegmentIndex(segment(2), index),
    (it: Buffer) => decodeSegmentIndex('key', it, segment(2)),
  ],
] as const

describe.each(formats)('the format of the %s', (name, content, encoded, decode) => {
  it('reads the sample of version 1, and what it writes', () => {
    expect(decode(sample(`${name}-1.bin`))).toEqual(content)
    expect(decode(encoded)).toEqual(content)
  })

  it('notices any changed byte, and a missing end', () => {
    for (let at = 0; at < encoded.length; at++) {
      const changed = Buffer.from(encoded)
      changed[at]! ^= 0x04
      expect(() => decode(changed)).toThrow(UnreadableObject)
      expect(() => decode(encoded.subarray(0, at))).toThrow(UnreadableObject)
    }
  })

  it('refuses a later version as such', () => {
    const later = Buffer.from(encoded)
    later[name === 'index' ? 5 : later.indexOf(' 1 ') + 1]!++
    expect(() => decode(later)).toThrow('has the format 2 of a later release')
  })
})

describe('a manifest', () => {
  it.each([
    [{ entries: [segment(0), segment(2)] }, 'nothing at offset 10'],
    [{ entries: [segment(1), segment(2)] }, 'nothing at offset 4'],
    [{ endOffset: 40 }, 'nothing at offset 30'],
    [{ partition: 1 }, 'belongs to another partition'],
    [{ entries: [{ ...segment(0), id: '../other' }] }, 'invalid'],
  ])('is refused with %j', (change, reason) => {
    const bytes = encodeManifest({ ...manifest, ...change })
    expect(() => decodeManifest(manifest, bytes)).toThrow(reason)
  })

  it('stays small with 10,000 segments, and few pages lead to any of them', async () => {
    const pages = new Map<string, readonly ManifestEntry[]>()
    let reads = 0
    const read = async ({ id }: ManifestEntry) => {
      reads++
      return pages.get(id)!
    }
    const write = async (content: readonly ManifestEntry[]) =>
      `${pages.set(`${pages.size}`, content).size - 1}`
    let roots: readonly ManifestEntry[] = []
    let longest = 0
    for (let at = 0; at < 10_000; at++) {
      roots = await fold([...roots, segment(at)], write)
      longest = Math.max(longest, roots.length)
    }
    expect(longest).toBeLessThan(140)
    const { before, after } = await splitAt(roots, 12_345, read)
    const count = (some: readonly ManifestEntry[]) =>
      some.reduce((sum, it) => sum + it.segmentCount, 0)
    expect([count(before), count(after), after[0]]).toEqual([1_234, 8_766, segment(1_234)])
    const byTime = await expiredUpTo(roots, { beforeMs: 6_000, surplusBytes: -1 }, read)
    const bySize = await expiredUpTo(roots, { beforeMs: 0, surplusBytes: 700 * 77 + 699 }, read)
    expect([byTime, bySize, reads]).toEqual([50_000, 770, 6])
  })
})

it('reads the sample of the remote part of a folder', () => {
  expect(parseRemotePart(sample('remote-part-0.bin'))).toEqual(part)
  expect(parseRemotePart(formatRemotePart(part))).toEqual(part)
})

it('takes no flipped bit in the remote part of a folder for a start or an epoch', () => {
  const content = formatRemotePart(part)
  for (let bit = 0; bit < 8 * content.length; bit++) {
    const flipped = content.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte))
    const read = parseRemotePart(Buffer.from(flipped))!
    expect(read === UNKNOWN_REMOTE_PART || agreeBelow(read, part, 2 ** 40), `bit ${bit}`).toBe(true)
  }
})

describe('divergenceOf', () => {
  const history = (text: string) => {
    const pairs = text.split(' ').map((pair) => pair.split('@').map(Number))
    const epochs = pairs.map(([epoch = 0, startOffset = 0]) => ({ epoch, startOffset }))
    return { logStartOffset: epochs[0]?.startOffset ?? 0, epochs }
  }

  it.each([
    ['0@0 1@10', '0@0 1@10', Infinity],
    ['0@0 1@10', '1@15', Infinity],
    ['0@0', '0@0 2@30', 30],
    ['0@0 1@20', '0@0 2@10', 10],
    ['0@0', '5@0', 0],
    // A replica that copied a compacted log knows other starts of its early epochs.
    ['0@0 1@10 2@20', '0@0 2@24', Infinity],
  ])('%s and %s part at %d', (one, other, offset) => {
    expect(divergenceOf(history(one), history(other))).toBe(offset)
    expect(divergenceOf(history(other), history(one))).toBe(offset)
  })
})
