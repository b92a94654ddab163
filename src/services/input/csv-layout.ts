import { type CsvDialect, type CsvRow, csvRows } from './csv-rows.ts'
import { UnreadableInput } from './input-error.ts'
import { shown } from './text.ts'

/** What the user has specified about the CSV input. */
export interface CsvHints extends Pick<CsvDialect, 'hasQuoting'> {
  readonly delimiter: string | undefined
  /** The delimiter that the name of the file suggests. It only decides a tie. */
  readonly likelyDelimiter: string | undefined
  readonly skipLines: number | undefined
}

export interface CsvLayout extends CsvDialect {
  readonly headerLine: number
  /** The first text above the header that the user has not asked to skip. */
  readonly title: string | undefined
}

/** The header is looked for in this many lines. */
export const SAMPLE_LINES = 100

const DELIMITERS = [',', ';', '\t', '|']
/** Matches a line such as `sep=;`, which tells Excel the delimiter. */
const SEP_LINE = /^"?sep=([^\r\n])"?[,;\t ]*$/i
/** Matches a number, a date or a time. */
const NUMERIC = /^[-+]?\d[\d.,:/ TZ+-]*$/
/** Matches a year, a month or a day, which may be the name of a column. */
const PERIOD = /^(19|20)\d\d([-/]\d\d){0,2}$/
/** A title has at most this many lines in a row, unless they are comments or labelled details. */
const MAX_TITLE_LINES = 5
const MAX_FOOTER_LINES = 3

interface Reading {
  readonly delimiter: string
  readonly header: CsvRow
  readonly title: string | undefined
  /** Number of rows that have as many fields as the header. */
  readonly score: number
  readonly fitsAll: boolean
  /** Why the header may be another line. */
  readonly doubt: string | undefined
}

/**
 * Finds the delimiter and the header from the first lines. Throws `UnreadableInput` if there
 * are two ways to read them.
 */
export async function csvLayout(
  lines: readonly string[],
  { delimiter, likelyDelimiter, skipLines, hasQuoting }: CsvHints,
): Promise<CsvLayout> {
  const declared = SEP_LINE.exec(lines[0] ?? '')?.[1]
  const skipped = Math.max(skipLines ?? 0, declared === undefined ? 0 : 1)
  const start = Math.max(
    skipped,
    lines.findIndex((line, at) => at >= skipped && line !== ''),
  )
  const sample = lines.slice(start, start + SAMPLE_LINES).join('\n')
  const known = delimiter ?? declared
  const readings: Reading[] = []
  for (const each of known === undefined ? DELIMITERS : [known]) {
    // Spaces before quotes must be trimmed, or the parser would not recognise the quotes.
    const isSpaced = sample.includes(`${each} "`)
    const rows = await rowsIn(sample, { delimiter: each, isSpaced, hasQuoting }, start + 1)
    const reading = readingOf(rows, each, skipLines !== undefined)
    if (reading !== undefined) readings.push(reading)
  }
  // If a header fits all rows below it, no other delimiter may place the header further down.
  const lastLine = Math.min(
    ...readings.filter(({ fitsAll }) => fitsAll).map(({ header }) => header.line),
  )
  const possible = readings.filter(({ header }) => header.line <= lastLine)
  const best = Math.max(...possible.map(({ score }) => score))
  const tied = possible.filter(({ score }) => score === best)
  const likely = tied.find((each) => each.delimiter === likelyDelimiter)
  const reading = likely ?? tied[0]
  if (reading === undefined) {
    // The lines are blank, or have an unclosed quote, which `csvRows` reports later.
    return {
      delimiter: known ?? ',',
      isSpaced: false,
      hasQuoting,
      headerLine: skipped + 1,
      title: undefined,
    }
  }
  if (tied.length > 1 && best > 0 && likely === undefined) {
    const names = tied.map((each) => shown(each.delimiter)).join(' or ')
    throw new UnreadableInput(`the delimiter may be ${names}; name it with --delimiter`)
  }
  if (reading.doubt !== undefined) throw new UnreadableInput(reading.doubt)
  const [, ...rest] = lines[reading.header.line - 1]?.split(reading.delimiter) ?? []
  const later = rest.filter((cell) => cell !== '')
  const isSpaced = later.length > 0 && later.every((cell) => cell.startsWith(' '))
  // A delimiter inside quotes, as in `"Name, first"`, is no sign that delimiters have spaces.
  const isCutRight = rest.length + 1 === reading.header.cells.length
  return {
    ...reading,
    hasQuoting,
    isSpaced: isSpaced && isCutRight,
    headerLine: reading.header.line,
  }
}

async function rowsIn(sample: string, dialect: CsvDialect, firstLine: number): Promise<CsvRow[]> {
  const rows: CsvRow[] = []
  try {
    for await (const some of csvRows([sample], dialect, firstLine)) {
      for (const row of some) rows.push(row)
    }
  } catch (error) {
    // The error is ignored: the sample may end inside quotes, or have another delimiter.
    if (!(error instanceof UnreadableInput)) throw error
  }
  return rows
}

function readingOf(
  parsed: readonly CsvRow[],
  delimiter: string,
  isHeaderFirst: boolean,
): Reading | undefined {
  const all = withPeriodsAsNames(parsed)
  const rows = all.filter((row) => widthOf(row) > 0)
  const followsBlank = (row: CsvRow) => {
    const before = all[all.indexOf(row) - 1]
    return before !== undefined && widthOf(before) === 0
  }
  const at = isHeaderFirst ? 0 : headerIndex(rows, followsBlank)
  const header = rows[at]
  if (header === undefined) return undefined
  const isSplit = header.cells.length > 1 && !header.cells.some((cell) => cell.startsWith('"'))
  const fitting = rows
    .slice(at)
    .filter((row) => row.cells.length >= widthOf(header) && widthOf(row) <= header.cells.length)
  return {
    delimiter,
    header,
    title: at > 0 ? rows[0]?.cells.find((cell) => cell.trim() !== '') : undefined,
    score: isSplit ? fitting.length : 0,
    fitsAll: isSplit && fitting.length > 1 && fitting.length === rows.length - at,
    doubt: isHeaderFirst
      ? undefined
      : (doubtAboutSkipping(rows, at, followsBlank) ?? doubtAbout(rows, at, followsBlank, isSplit)),
  }
}

/**
 * Makes names of the years in a header such as `land,2024,2025`, for the search only. The row is
 * wider than all above it, its years rise or fall, and most values below them are no years.
 */
function withPeriodsAsNames(rows: readonly CsvRow[]): readonly CsvRow[] {
  let widest = 0
  return rows.map((row, at) => {
    const isWider = widthOf(row) > widest
    widest = Math.max(widest, widthOf(row))
    const periods = row.cells.filter(isNumeric).map((cell) => cell.trim())
    if (!isWider || periods.length < 2 || !periods.every((cell) => PERIOD.test(cell))) return row
    const steps = periods
      .slice(1)
      .map((period, index) => period.localeCompare(periods[index] ?? ''))
    const isOrdered = steps.every((step) => step !== 0 && step === steps[0])
    // Two numbers that are far apart may well be prices.
    const [first = 0, second = 0] = periods.map((period) => Number.parseInt(period, 10))
    const isSeries = isOrdered && (periods.length > 2 || Math.abs(first - second) <= 10)
    const below = rows
      .slice(at + 1)
      .flatMap(({ cells }) => cells.filter((_, column) => isNumeric(row.cells[column] ?? '')))
      .filter((cell) => cell.trim() !== '')
    const hasValues = 2 * below.filter((cell) => PERIOD.test(cell.trim())).length < below.length
    if (!isSeries || !hasValues) return row
    return { ...row, cells: row.cells.map((cell) => (isNumeric(cell) ? `${cell} name` : cell)) }
  })
}

/** Returns why the text above the header may be the table itself, and the header its footer. */
function doubtAboutSkipping(
  rows: readonly CsvRow[],
  at: number,
  followsBlank: (row: CsvRow) => boolean,
): string | undefined {
  const header = rows[at]
  if (header === undefined) return undefined
  const blocks: CsvRow[][] = []
  for (const row of rows.slice(0, at)) {
    if (row.cells[0]?.startsWith('#')) continue
    const block = blocks.at(-1)
    const width = block?.[0] === undefined ? 0 : widthOf(block[0])
    // Some programs put a blank line after each row.
    const goesOn = followsBlank(row) ? width > 1 && widthOf(row) === width : widthOf(row) <= width
    if (goesOn) block?.push(row)
    else blocks.push([row])
  }
  const isLast = !rows.slice(at + 1).some(({ cells }) => cells.length >= widthOf(header))
  const isShortNote = rows.length - at <= MAX_FOOTER_LINES && rows.slice(at).every(isProse)
  const table = (isLast || isShortNote) && at > 1 ? rows[0] : blocks.find(mayBeTable)?.[0]
  if (table === undefined) return undefined
  return (
    `line ${header.line} has more fields than the table that begins in line ${table.line}; remove it ` +
    `if it is a footer, quote it if it is a value, or use --skip-lines ${header.line - 1} if it is the header`
  )
}

/**
 * Reports whether adjacent rows may be a header and its records, and not a title or details such as
 * `Author,Ann`.
 */
function mayBeTable([head, ...below]: readonly CsvRow[]): boolean {
  if (head === undefined || below.length === 0) return false
  if (below.every(({ cells }) => isNumeric(cells[0] ?? ''))) return true
  if (head.cells[0]?.trimEnd().endsWith(':')) return false
  if (below.length >= MAX_TITLE_LINES) return true
  const alike = below.filter((row) => widthOf(row) === widthOf(head) && !isProse(row))
  if (widthOf(head) !== 2) return widthOf(head) > 2 && alike.length > 0
  // The values of details are of mixed kinds, and those of a column of one.
  return alike.length > 1 && new Set(alike.map(({ cells }) => isNumeric(cells[1] ?? ''))).size === 1
}

/**
 * Returns the index of the header row. A row below other text is the header only if it has more
 * fields than all of that text, and if that text has one field a line or ends with a blank line, or
 * the row has numbers below it. Otherwise the text may be a header that lacks a name. Only a title
 * such as `Orders, March` may have as many fields as a header with numbers below it.
 */
function headerIndex(rows: readonly CsvRow[], followsBlank: (row: CsvRow) => boolean): number {
  const table = rows.findIndex((row) => widthOf(row) > 1 && !isProse(row))
  let found = table > 0 && headsNumbers(rows, table) ? table : 0
  let widest = 0
  for (const [at, row] of rows.entries()) {
    const isWider = at > found && widthOf(row) > widest
    // The search goes on: details such as `Author,Ann` may stand between title and header.
    if (
      isWider &&
      isNames(row) &&
      (followsBlank(row) || widest === 1 || headsNumbers(rows.slice(at), 0))
    )
      found = at
    widest = Math.max(widest, widthOf(row))
  }
  return found
}

function doubtAbout(
  rows: readonly CsvRow[],
  at: number,
  followsBlank: (row: CsvRow) => boolean,
  isSplit: boolean,
): string | undefined {
  const [header, ...below] = rows.slice(at)
  if (header === undefined) return undefined
  const confirm = (row: CsvRow) => `--skip-lines ${row.line - 1}`
  const number = header.cells.find(isNumeric)
  if (number !== undefined) {
    return (
      `line ${header.line} does not look like a header, since it has ${shown(number)}; add a line ` +
      `of names, name the lines above it with --skip-lines, or confirm it with ${confirm(header)}`
    )
  }
  const isSetOff = followsBlank(header) || (rows[at - 1]?.cells.length ?? 0) > 1
  // The input may be a single column of texts like `Doe, Jane`.
  const isList =
    at > 0 &&
    !isSetOff &&
    header.cells.length === 2 &&
    header.cells[1]?.startsWith(' ') === true &&
    !headsNumbers(rows, at)
  const [first, second] = below
  const isUnderTitle =
    header.cells.length === 1 &&
    first !== undefined &&
    followsBlank(first) &&
    isNames(first) &&
    second !== undefined &&
    !followsBlank(second)
  const later =
    isUnderTitle || (isSplit && mayBeTitle(rows, at))
      ? first
      : below.find((row, index) => followsBlank(row) && headsNumbers(rows, at + 1 + index))
  const other = isList ? rows[0] : later
  if (other === undefined) return undefined
  const [upper, lower] = isList ? [other, header] : [header, other]
  return (
    `the header may be line ${upper.line} or line ${lower.line}; ` +
    `choose with ${confirm(upper)} or ${confirm(lower)}`
  )
}

/**
 * Reports whether this row may be a title above the real header: the next row has only names, and
 * either has numbers below it, or lacks the spaces that this row has after its delimiters. A first
 * record may look the same.
 */
function mayBeTitle(rows: readonly CsvRow[], at: number): boolean {
  const [row, next] = rows.slice(at)
  if (row === undefined || next === undefined || !isNames(next)) return false
  return headsNumbers(rows, at + 1) || (isProse(row) && !rows.slice(at + 1).some(isProse))
}

/** Reports whether a row has delimiters, each with a space after it. */
function isProse(row: CsvRow): boolean {
  const later = row.cells.slice(1, widthOf(row))
  return later.length > 0 && later.every((cell) => cell.startsWith(' '))
}

/** Reports whether a row has only names, and some column has numbers below it and none above. */
function headsNumbers(rows: readonly CsvRow[], at: number): boolean {
  const row = rows[at]
  if (row === undefined || !isNames(row) || at + 1 === rows.length) return false
  return row.cells.some(
    (name, column) =>
      name.trim() !== '' &&
      rows.every(({ cells }, index) => isNumeric(cells[column] ?? '') === index > at),
  )
}

function isNames({ cells }: CsvRow): boolean {
  return !cells.some(isNumeric)
}

function isNumeric(cell: string): boolean {
  return NUMERIC.test(cell.trim())
}

/** Number of fields without the blank ones at the end, which spreadsheets add. */
export function widthOf({ cells }: CsvRow): number {
  let width = cells.length
  while (width > 0 && cells[width - 1]?.trim() === '') width--
  return width
}
