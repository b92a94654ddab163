import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { CLUSTER_METADATA_FOLDER } from '../../../src/config/internal-topics.ts'
import type { DiskImage } from '../../../src/env/memory/disk-image.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../../src/records/batch.ts'
import { FILE_FAULTS, IS_WHOLE_MATRIX } from '../../file-faults.ts'
import { TOPIC_NAMES } from './full-node.ts'

/** One fault of one file, or of a partition's folder. */
export interface Damage {
  readonly path: string
  readonly kind: string
  /** Begins with the name in `FILE_FAULTS`. */
  readonly fault: string
  /** What is left of the file. */
  readonly content: Buffer | undefined
}

export const FOLDER = 'folder'

/** Returns the files of a directory, as if they were in /data. */
export function imageOf(directory: string): DiskImage {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()
  const files = names.filter((name) => statSync(join(directory, name)).isFile())
  return new Map(files.map((name) => [`/data/${name}`, readFileSync(join(directory, name))]))
}

export function damaged(image: DiskImage, { path, content }: Damage): DiskImage {
  const files = new Map([...image].filter(([name]) => !`${name}/`.startsWith(`${path}/`)))
  return content === undefined ? files : files.set(path, content)
}

/** Names that differ only in their offsets are of one kind. */
export function kindOf(path: string): string {
  const kind = basename(path).replace(/^\d{20}[\d-]*/, '*')
  return path.includes(CLUSTER_METADATA_FOLDER) ? `${CLUSTER_METADATA_FOLDER}/${kind}` : kind
}

/**
 * Returns every fault for the first, a middle and the last file of each kind in each folder. Of the
 * folders of services, only kinds count that no other folder has.
 */
export function damagesOf(image: DiskImage, earlier: DiskImage): Damage[] {
  const folders = TOPIC_NAMES.map((topic) => `/data/${topic}-0`)
  const paths = [...image.keys()].sort()
  const usual = new Set(paths.filter((path) => folders.includes(dirname(path))).map(kindOf))
  const wanted = paths.filter((path) => folders.includes(dirname(path)) || !usual.has(kindOf(path)))
  // These topics differ from others only in their segments.
  const isRepeated = (path: string) =>
    /(trimmed|uploaded|keyed)-0.\d+\.(index|timeindex|snapshot)/.test(path)
  const groups = Map.groupBy(
    wanted.filter((path) => !isRepeated(path)),
    (path) => `${dirname(path)} ${kindOf(path)}`,
  )
  const chosen = [...groups.values()].flatMap((group) => {
    // The last file that the earlier copy has was still growing then.
    const grown = group.findLast((path) => earlier.has(path))
    return [...new Set([group[0], grown, group[group.length >> 1], group.at(-1)])]
  })
  return [
    ...chosen.flatMap((path) => (path ? faultsOf(path, image.get(path)!, earlier.get(path)) : [])),
    ...folders.map((path) => ({ path, kind: FOLDER, fault: 'missing', content: undefined })),
  ]
}

function faultsOf(path: string, bytes: Buffer, older: Buffer | undefined): Damage[] {
  const at = (position: number, bit = 0) => (position * 8 + bit + 0.5) / (bytes.length * 8)
  const cuts: Record<string, number> = { 'in the middle': 0.5, 'by one byte': at(bytes.length - 1) }
  const flips: Record<string, number> = { early: 0.1, 'in the middle': 0.5, late: 0.95 }
  if (path.endsWith('.log')) {
    const starts: number[] = []
    for (let start = 0; start < bytes.length; start += sizeOf(bytes, start)) starts.push(start)
    cuts['at a batch'] = at(starts.at(-1) ?? 0)
    for (const [which, start = 0] of [
      ['first', starts[0]] as const,
      ['last', starts.at(-1)] as const,
    ]) {
      // No checksum covers these fields.
      flips[`in the ${which} offset by 1`] = at(start + 7)
      flips[`in the ${which} offset by 2`] = at(start + 7, 1)
      flips[`in the ${which} offset by far`] = at(start + 4)
      flips[`in the ${which} length`] = at(start + 11, 2)
      flips[`in the ${which} leader epoch`] = at(start + 15, 3)
    }
  } else if (path.endsWith('.txnindex')) {
    cuts['at an entry'] = at(bytes.length - 34)
    flips['in the producer id'] = at(9)
    flips['in the first offset'] = at(17)
  } else if (/^[\s -~]+$/.test(bytes.toString('latin1'))) {
    // The last digits of lines, in ways that leave a digit.
    const lines = [...bytes.toString().matchAll(/^.*\d$/gm)]
    const named = lines.filter(([line]) => /^(plain|trimmed|tiered|compacted) /.test(line))
    for (const { 0: line, index } of named.length > 0 ? named : lines.slice(-4)) {
      for (const bit of [0, 1])
        flips[`in bit ${bit} of "${line}"`] = at(index + line.length - 1, bit)
    }
  }
  const { missing, empty, cut, flipped } = FILE_FAULTS
  const contents: [string, Buffer | undefined][] = [
    ['missing', missing()],
    ['empty', empty()],
    ...Object.entries(cuts).map(([how, where]): [string, Buffer] => [
      `cut ${how}`,
      cut(bytes, where),
    ]),
    ...Object.entries(flips).map(([how, where]): [string, Buffer] => [
      `flipped ${how}`,
      flipped(bytes, where),
    ]),
    ['older', FILE_FAULTS.older(bytes, 0, older) ?? bytes],
  ]
  return contents
    .filter(([, content]) => !content?.equals(bytes) && !staysInGap(path, bytes, content))
    .map(([fault, content]) => ({ path, kind: kindOf(path), fault, content }))
}

/** Nothing shows a wrong offset that is among those which compaction has freed around a batch. */
function staysInGap(path: string, bytes: Buffer, changed: Buffer | undefined): boolean {
  if (!path.endsWith('.log') || changed?.length !== bytes.length) return false
  let from = Number.parseInt(basename(path), 10)
  for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
    const next = at + sizeOf(bytes, at)
    const to = next < bytes.length ? baseOffsetOf(bytes, next) : lastOffsetOf(bytes, at) + 1
    const moved = baseOffsetOf(changed, at)
    if (moved !== baseOffsetOf(bytes, at)) return from <= moved && lastOffsetOf(changed, at) < to
    from = lastOffsetOf(bytes, at) + 1
  }
  return false
}

/** Keeps one case for each fault of each kind, and for segments one for each place of the fault. */
export function sampleOf<Case extends Damage>(all: readonly Case[]): readonly Case[] {
  if (IS_WHOLE_MATRIX) return all
  const keyOf = ({ kind, fault }: Case) =>
    `${kind} ${kind === '*.log' ? fault : fault.split(' ')[0]}`
  return [...Map.groupBy(all, keyOf).values()].map(
    (group, index) => group[(index * 7) % group.length]!,
  )
}
