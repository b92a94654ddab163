import { crc32c } from '../../../records/crc32c.ts'

/**
 * Kafka's small text files: a line with the version, one with the number of entries, then one entry
 * per line:
 *
 *     <log dir>/recovery-point-offset-checkpoint     <topic> <partition> <offset>
 *     <log dir>/log-start-offset-checkpoint          <topic> <partition> <offset>
 *     <log dir>/replication-offset-checkpoint        <topic> <partition> <offset>
 *     <log dir>/cleaner-offset-checkpoint            <topic> <partition> <offset>
 *     <partition>/leader-epoch-checkpoint            <epoch> <start offset>
 *     <partition>/damaged-offsets-checkpoint         <from> <to>  (not in Kafka)
 *
 * A file that cannot be parsed is treated as missing.
 */
const VERSION = '0'

export function formatCheckpoint(entries: readonly string[]): Buffer {
  return Buffer.from(`${[VERSION, entries.length, ...entries].join('\n')}\n`)
}

function entriesOf(content: Buffer | undefined): string[] | undefined {
  if (content === undefined) return undefined
  const [version, count, ...lines] = content.toString('utf8').split('\n')
  // The last line ends with a newline. In a truncated file it does not.
  if (version !== VERSION || lines.pop() !== '' || String(lines.length) !== count) return undefined
  return lines
}

/** Returns the fields of each entry, or undefined if the file is missing or damaged. */
export function parseCheckpoint(
  content: Buffer | undefined,
  fields: number,
): string[][] | undefined {
  const entries = entriesOf(content)?.map((line) => line.split(' '))
  return entries?.every((entry) => entry.length === fields) ? entries : undefined
}

export function checksumOf(content: Buffer | string): number {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content
  return crc32c(bytes, 0, bytes.length) >>> 0
}

/** The topic name of the checksum entry. No topic can have it, so Kafka ignores the entry. */
const CHECKSUM = '#checksum'

function checksumLine(entries: readonly string[], generation: number): string {
  // The checksum stands in the place of a partition number, so it is cut to 31 bits.
  return `${CHECKSUM} ${checksumOf(`${entries.join('\n')}\n${generation}`) >>> 1} ${generation}`
}

/** Adds an entry with a checksum. A later file has a higher `generation`, which is at least 1. */
export function formatChecked(entries: readonly string[], generation: number): Buffer {
  return formatCheckpoint([...entries, checksumLine(entries, generation)])
}

/**
 * Parses a file of `formatChecked`. Returns undefined if it is missing or damaged. A file without a
 * checksum has generation 0.
 */
export function parseChecked(content: Buffer | undefined) {
  const entries = entriesOf(content)
  if (!entries?.at(-1)?.startsWith(CHECKSUM)) return entries && { entries, generation: 0 }
  const last = entries.pop() ?? ''
  const generation = Number(last.split(' ')[2])
  return last === checksumLine(entries, generation) ? { entries, generation } : undefined
}

export type OffsetsByFolder = Map<string, number>

export function offsetLine(folder: string, offset: number): string {
  const dash = folder.lastIndexOf('-')
  return `${folder.slice(0, dash)} ${folder.slice(dash + 1)} ${offset}`
}

/** Parses offsets, by the name of the partition's folder. */
export function parseOffsets(content: Buffer | undefined): OffsetsByFolder | undefined {
  const file = parseChecked(content)
  return file && offsetsIn(file.entries)
}

export function offsetsIn(entries: readonly string[]): OffsetsByFolder | undefined {
  const offsets: OffsetsByFolder = new Map()
  for (const entry of entries) {
    const [topic, partition, text, more] = entry.split(' ')
    const offset = Number(text)
    if (more !== undefined || !Number.isSafeInteger(offset) || offset < 0) return undefined
    offsets.set(`${topic}-${partition}`, offset)
  }
  return offsets
}

export function parsePairs(content: Buffer | undefined): [number, number][] | undefined {
  const entries = parseCheckpoint(content, 2)
  if (entries === undefined) return undefined
  const pairs: [number, number][] = []
  for (const [first, second] of entries) {
    const pair: [number, number] = [Number(first), Number(second)]
    if (!pair.every((value) => Number.isSafeInteger(value) && value >= 0)) return undefined
    pairs.push(pair)
  }
  return pairs
}

/** Parses `key=value` lines; comments start with #. */
export function parseProperties(content: Buffer): Map<string, string> {
  const properties = new Map<string, string>()
  for (const line of content.toString('utf8').split('\n')) {
    const separator = line.indexOf('=')
    if (separator < 0 || line.startsWith('#')) continue
    properties.set(line.slice(0, separator).trim(), line.slice(separator + 1).trim())
  }
  return properties
}

export function formatProperties(properties: ReadonlyMap<string, string>): Buffer {
  const lines = [...properties].map(([key, value]) => `${key}=${value}\n`)
  return Buffer.from(lines.join(''))
}
