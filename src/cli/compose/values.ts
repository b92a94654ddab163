// Reads a YAML file as values that know their line. Every scalar stays a text, as it is written.
import { isAlias, isMap, isScalar, isSeq, LineCounter, parseAllDocuments } from 'yaml'
import { errorText } from '../../base/error-text.ts'
import { fileText, lenientText } from '../../config/file-text.ts'
import { MIB } from '../../config/keys/row.ts'
import { UsageError } from '../usage-error.ts'

export const MAX_FILE_BYTES = MIB
/** The most values of one file, with each alias counted as all that it stands for. */
const MAX_VALUES = 200_000
const MAX_REPAIRS = 30
const INDENT = ' '.repeat(40)
const STRING_TAG = 'tag:yaml.org,2002:str'
const NULL = /^(|~|null|Null|NULL)$/

export type ReadFile = (path: string) => Buffer

/** Where a value comes from. */
export interface Source {
  readonly path: string
  /** The folder that relative paths start from. */
  readonly folder: string
  /** The variables for interpolation. */
  readonly variables: ReadonlyMap<string, string>
}

/** A text, a list or a map. A value that has none of them is YAML's null. */
export interface Value {
  /** The file and the line, as in `compose.yaml line 7`. */
  readonly place: string
  readonly source: Source
  readonly text?: string
  readonly list?: readonly Value[]
  readonly map?: ReadonlyMap<string, Value>
  readonly tag?: string | undefined
  /** Whether the text has no quotes, so that it may stand for a number. */
  readonly isPlain?: boolean
  /** The number of values in this one, itself included. */
  readonly size: number
}

export function refusal(place: string, cause: string): UsageError {
  return new UsageError(`${place}: ${cause}`)
}

/** Reads a file that `place` names. Throws `UsageError`. */
export function readText(
  readFile: ReadFile,
  path: string,
  place: string,
  decode: (bytes: Buffer) => string = path.endsWith('.properties') ? lenientText : fileText,
): string {
  try {
    const bytes = readFile(path)
    if (bytes.length > MAX_FILE_BYTES) throw new Error(`it has more than ${MAX_FILE_BYTES} bytes`)
    return decode(bytes).replace(/\r\n?/g, '\n')
  } catch (error) {
    const why = Object(error).code === 'ENOENT' ? 'there is no such file' : errorText(error)
    throw refusal(place, `cannot read ${path}: ${why}`)
  }
}

/** Returns the elements of a list, or else the value itself, unless it is null or absent. */
export function elementsOf(value: Value | undefined): readonly Value[] {
  return value?.list ?? (value?.text === undefined && value?.map === undefined ? [] : [value])
}

/**
 * Parses YAML as Compose does. Its parser lets the further lines of a quoted text, or of a list in
 * brackets, begin in any column. Such lines are indented here, which does not change their meaning.
 */
function parseLeniently(text: string, path: string) {
  const lines = text.split('\n')
  let first: UsageError | undefined
  for (let repairs = 0; ; repairs++) {
    const lineCounter = new LineCounter()
    // A pretty error quotes the line, which may have a password.
    const how = { schema: 'failsafe', uniqueKeys: false, prettyErrors: false, lineCounter } as const
    const documents = parseAllDocuments(lines.join('\n'), how)
    const errors = documents.flatMap((document) => document.errors)
    const placeAt = (offset = 0) => `${path} line ${lineCounter.linePos(offset).line}`
    const [error] = errors
    if (error === undefined) return { documents, placeAt }
    const [cause] = error.message.split(/[:;]/, 1)
    first ??= refusal(placeAt(error.pos[0]), `this is not valid YAML: ${cause}`)
    const cut = errors.find(({ message }) => /closing .quote|sufficiently indented/.test(message))
    if (cut === undefined || repairs === MAX_REPAIRS) throw first
    const from = lineCounter.linePos(cut.pos[0]).line - (cut.code === 'BAD_INDENT' ? 1 : 0)
    const next = lines.findIndex((line, index) => index >= from && line.trim() !== '')
    if (next === -1) throw first
    lines[next] = INDENT + lines[next]
  }
}

/** Parses the documents of a YAML text, with their aliases and merge keys. Throws `UsageError`. */
export function parseValues(text: string, source: Source): Value[] {
  const { documents, placeAt } = parseLeniently(text, source.path)
  const anchors = new Map<string, Value>()
  let count = 0
  const counted = (value: Value, size: number) => {
    count += size
    if (count <= MAX_VALUES) return value
    throw refusal(value.place, `with its aliases, the file has more than ${MAX_VALUES} values`)
  }
  const convert = (node: unknown, placeOfKey?: string): Value => {
    const place = placeOfKey ?? placeAt(Object(node).range?.[0])
    if (isAlias(node)) {
      const value = anchors.get(node.source)
      if (value !== undefined) return counted({ ...value, place }, value.size)
      throw refusal(place, 'the alias has no anchor before it; quote a text that begins with *')
    }
    const before = count
    const { anchor, tag }: { anchor?: string; tag?: string } = Object(node)
    const content = contentOf(node)
    const value = counted({ place, source, tag, size: count - before + 1, ...content }, 1)
    if (anchor !== undefined) anchors.set(anchor, value)
    return value
  }
  const contentOf = (node: unknown): Pick<Value, 'text' | 'list' | 'map' | 'isPlain'> => {
    if (isSeq(node)) {
      return { list: node.items.map((item) => convert(item)).filter(({ tag }) => tag !== '!reset') }
    }
    if (isMap(node)) {
      const entries = node.items.map(({ key, value }) => {
        const { text = '', place } = convert(key)
        return [text, convert(value, place)] as const
      })
      return { map: withMergeKeys(entries) }
    }
    if (!isScalar(node)) return {}
    const written = String(node.value ?? '')
    const isPlain = node.type === 'PLAIN' && node.tag !== STRING_TAG
    return isPlain && NULL.test(written) ? {} : { text: written, isPlain }
  }
  return documents.map(({ contents }) => convert(contents))
}

/** Builds a map. Its own entries override those of `<<`, and an earlier merged map a later one. */
function withMergeKeys(entries: readonly (readonly [string, Value])[]): Map<string, Value> {
  const merged = entries.flatMap(([key, value]) => (key === '<<' ? elementsOf(value) : []))
  const inherited = merged.toReversed().flatMap(({ map, place }) => {
    if (map === undefined) throw refusal(place, '<< needs a map, or a list of maps')
    return [...map]
  })
  return new Map([...inherited, ...entries.filter(([key]) => key !== '<<')])
}
