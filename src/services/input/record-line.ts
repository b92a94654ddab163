import type { RecordToBuild } from '../../records/build.ts'
import { UnreadableInput } from './input-error.ts'
import { asBytes } from './lines.ts'

export interface LineFormat {
  readonly hasKey: boolean
  readonly hasHeaders: boolean
  readonly keySeparator: string
  /** The text that separates the headers from the rest of the line. */
  readonly headersDelimiter: string
  readonly headersSeparator: string
  readonly headerKeySeparator: string
  /** A key, header or value that equals this text is null. */
  readonly nullMarker: string | undefined
  /** If true, a line without a separator is used as the value. */
  readonly ignoresErrors: boolean
}

export const DEFAULT_LINE_FORMAT: LineFormat = {
  hasKey: false,
  hasHeaders: false,
  keySeparator: '\t',
  headersDelimiter: '\t',
  headersSeparator: ',',
  headerKeySeparator: ':',
  nullMarker: undefined,
  ignoresErrors: false,
}

/**
 * Returns a function that converts lines such as `h1:v1,h2:v2⇥key⇥value` to records. It throws
 * `UnreadableInput` for invalid lines.
 */
export function recordParser(format: LineFormat): (line: string, number: number) => RecordToBuild {
  const keySeparator = asBytes(format.keySeparator)
  const headersDelimiter = asBytes(format.headersDelimiter)
  const nullMarker = format.nullMarker === undefined ? undefined : asBytes(format.nullMarker)
  const bytes = (text: string) => (text === nullMarker ? null : Buffer.from(text, 'latin1'))
  const headerOf = (text: string, number: number) => {
    const separator = asBytes(format.headerKeySeparator)
    const at = text.indexOf(separator)
    if (at === -1 && !format.ignoresErrors) {
      throw new UnreadableInput(
        `No header key separator found in pair '${text}' on line number ${number}`,
      )
    }
    const key = Buffer.from(at === -1 ? text : text.slice(0, at), 'latin1').toString('utf8')
    return { key, value: at === -1 ? null : bytes(text.slice(at + separator.length)) }
  }
  return (line, number) => {
    let rest = line
    const cut = (isThere: boolean, separator: string, name: string): string | undefined => {
      if (!isThere) return undefined
      const at = rest.indexOf(separator)
      if (at === -1) {
        if (format.ignoresErrors) return undefined
        const shown = Buffer.from(line, 'latin1').toString('utf8')
        throw new UnreadableInput(`No ${name} found on line number ${number}: '${shown}'`)
      }
      const part = rest.slice(0, at)
      rest = rest.slice(at + separator.length)
      return part
    }
    const headers = cut(format.hasHeaders, headersDelimiter, 'headers delimiter')
    const key = cut(format.hasKey, keySeparator, 'key separator')
    const hasHeaders = headers !== undefined && headers !== '' && headers !== nullMarker
    return {
      key: key === undefined ? null : bytes(key),
      value: bytes(rest),
      ...(hasHeaders
        ? {
            headers: headers
              .split(asBytes(format.headersSeparator))
              .map((each) => headerOf(each, number)),
          }
        : {}),
    }
  }
}
