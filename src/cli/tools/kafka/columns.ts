export interface Column<Row> {
  readonly title: string
  readonly cell: (row: Row) => string | number
  /** Minimum width of each cell. Longer ones move the rest of their line. */
  readonly width?: number
  /** Makes the column as wide as its longest cell, and at least this wide. Replaces `width`. */
  readonly fits?: number
  readonly isShown?: boolean
}

/** Formats a header and rows like Java's printf, with a space between the columns. */
export function grid<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string[] {
  const padded = columns
    .filter(({ isShown = true }) => isShown)
    .map(({ title, cell, width = 0, fits }) => {
      const cells = rows.map((row) => String(cell(row)))
      const least = fits === undefined ? width : widthOf(fits, cells)
      return [title, ...cells].map((text) => text.padEnd(least))
    })
  const lines = Array.from({ length: rows.length + 1 }, (_, index) => index)
  return lines.map((line) => padded.map((column) => column[line]).join(' '))
}

export function widthOf(least: number, cells: readonly string[]): number {
  return cells.reduce((width, { length }) => Math.max(width, length), least)
}

export function capitalize(word: string): string {
  return word.slice(0, 1).toUpperCase() + word.slice(1)
}

/**
 * Formats a table like Java's prettyPrintTable: each column is as wide as its longest cell, and a
 * tab follows it.
 */
export function table(
  headers: readonly string[],
  rows: readonly (readonly (string | number)[])[],
  shown = (text: string) => text,
): string {
  const lines = [headers, ...rows].map((cells) => cells.map((cell) => shown(String(cell))))
  const widths = headers.map((_, index) =>
    widthOf(
      0,
      lines.map((cells) => cells[index] ?? ''),
    ),
  )
  return lines
    .map((cells) => cells.map((cell, index) => `${cell.padEnd(widths[index] ?? 0)}\t`).join(''))
    .join('\n')
}
