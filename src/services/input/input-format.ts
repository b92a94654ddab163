import { UnreadableInput } from './input-error.ts'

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

/** Reports whether `head` suffices to tell the format: one line, or two if it begins with `[`. */
export function tellsFormat(head: string): boolean {
  const text = head.trimStart()
  return /[\r\n]/.test(text.startsWith('[') ? text.trimEnd() : text)
}

/** Guesses JSON or CSV from the content, for input that needs fields and has no file name. */
export function formatOfText(head: string): InputFormat {
  const text = head.trimStart()
  return /^[[{]/.test(text) || isJson(firstLineOf(text)) ? 'json' : 'csv'
}

/**
 * Reports whether JSON that begins with `head` is one array of records, and not a record in each
 * line. `format` is what the name of the file suggests. Throws `UnreadableInput` if it may be both.
 */
export function isArrayOfRecords(head: string, format: 'json' | 'jsonl'): boolean {
  const text = head.trim()
  if (!text.startsWith('[')) return false
  const first = firstLineOf(text)
  if (!isJson(first)) return true
  const isAlone = first.length === text.length
  if (isAlone && format === 'json') return true
  if (!isAlone && format === 'jsonl') return false
  throw new UnreadableInput(
    'the first line is a JSON array; --format json sends its elements, --format jsonl each line',
  )
}

/** Throws `UnreadableInput` if the lines are parts of a JSON array, of which none is a record. */
export function refuseArrayAsLines(head: string): void {
  if (!/^\[[ \t]*(\r?\n\s*[{"]|\{([^\n]*,)?\r?\n)/.test(head)) return
  throw new UnreadableInput(
    'the input is a JSON array; --format json sends its elements, --format lines each line',
  )
}

/** Throws `UnreadableInput` if input that is taken for CSV looks like JSON. */
export function refuseJsonAsTable(head: string): void {
  if (!/^\s*(\[\s*)?\{\s*"/.test(head)) return
  throw new UnreadableInput('the input looks like JSON; name it with --format json or --format csv')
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
