import { ToolFailure } from '../tool-failure.ts'

export const INPUT_FORMATS = ['lines', 'json', 'jsonl', 'csv', 'tsv'] as const
export type InputFormat = (typeof INPUT_FORMATS)[number]

const EXTENSIONS: ReadonlyMap<string, InputFormat> = new Map([
  ['csv', 'csv'],
  ['tsv', 'tsv'],
  ['tab', 'tsv'],
  ['json', 'json'],
  ['jsonl', 'jsonl'],
  ['ndjson', 'jsonl'],
])

export function formatOfName(path: string): InputFormat | undefined {
  return EXTENSIONS.get(/\.(\w+)$/.exec(path)?.[1]?.toLowerCase() ?? '')
}

/** The first line does, but after an array it matters whether there is a second. */
export function tellsFormat(head: string): boolean {
  const text = head.trimStart()
  return /[\r\n]/.test(text.startsWith('[') ? text.trimEnd() : text)
}

/** For input that must have fields, and has no name to tell its format. */
export function formatOfText(head: string): InputFormat {
  const text = head.trimStart()
  return /^[[{]/.test(text) || isJson(firstLineOf(text)) ? 'json' : 'csv'
}

/**
 * Reports whether JSON that begins with `head` is one array of records, and not a record in each
 * line. `format` is what the name of the file suggests. Throws `ToolFailure` if it may be both.
 */
export function isArrayOfRecords(head: string, format: 'json' | 'jsonl'): boolean {
  const text = head.trim()
  if (!text.startsWith('[')) return false
  const first = firstLineOf(text)
  if (!isJson(first)) return true
  const isAlone = first.length === text.length
  if (isAlone && format === 'json') return true
  if (!isAlone && format === 'jsonl') return false
  throw new ToolFailure(
    'the first line is a JSON array; --format json sends its elements, --format jsonl each line',
  )
}

/** Throws `ToolFailure` if the lines are parts of a JSON array, of which none is a record. */
export function refuseArrayAsLines(head: string): void {
  if (!/^\[[ \t]*(\r?\n\s*[{"]|\{([^\n]*,)?\r?\n)/.test(head)) return
  throw new ToolFailure(
    'the input is a JSON array; --format json sends its elements, --format lines each line',
  )
}

/** Throws `ToolFailure` for JSON with the name of a table: its first line would be the header. */
export function refuseJsonAsTable(head: string): void {
  if (!/^\s*(\[\s*)?\{\s*"/.test(head)) return
  throw new ToolFailure('the input looks like JSON; name it with --format json or --format csv')
}

function firstLineOf(text: string): string {
  return text.split(/[\r\n]/, 1)[0] ?? ''
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
