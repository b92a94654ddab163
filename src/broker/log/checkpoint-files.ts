/**
 * Kafka's small text files: a line with the version, one with the number of entries, then one entry
 * per line:
 *
 *     <log dir>/recovery-point-offset-checkpoint     <topic> <partition> <offset>
 *     <log dir>/log-start-offset-checkpoint          <topic> <partition> <offset>
 *     <log dir>/replication-offset-checkpoint        <topic> <partition> <offset>
 *     <log dir>/cleaner-offset-checkpoint            <topic> <partition> <offset>
 *     <partition>/leader-epoch-checkpoint            <epoch> <start offset>
 *     <partition>/damaged-offsets-checkpoint         <from> <to>                       (not in Kafka)
 *
 * A file that cannot be parsed is treated as missing.
 */
const VERSION = '0'

export function formatCheckpoint(entries: readonly string[]): Buffer {
  return Buffer.from(`${[VERSION, entries.length, ...entries].join('\n')}\n`)
}

/** Returns the fields of each entry, or undefined if the file is missing or damaged. */
export function parseCheckpoint(
  content: Buffer | undefined,
  fields: number,
): string[][] | undefined {
  if (content === undefined) return undefined
  const [version, count, ...lines] = content.toString('utf8').split('\n')
  // The last line ends with a newline. In a truncated file it does not.
  if (version !== VERSION || lines.pop() !== '' || String(lines.length) !== count) return undefined
  const entries = lines.map((line) => line.split(' '))
  return entries.every((entry) => entry.length === fields) ? entries : undefined
}

export type OffsetsByFolder = Map<string, number>

/** Parses offsets, by the name of the partition's folder. */
export function parseOffsets(content: Buffer | undefined): OffsetsByFolder | undefined {
  const entries = parseCheckpoint(content, 3)
  if (entries === undefined) return undefined
  const offsets: OffsetsByFolder = new Map()
  for (const [topic, partition, text] of entries) {
    const offset = Number(text)
    if (!Number.isSafeInteger(offset) || offset < 0) return undefined
    offsets.set(`${topic}-${partition}`, offset)
  }
  return offsets
}

/** Parses lines of two numbers. */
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
