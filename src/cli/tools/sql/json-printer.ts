import { exactText } from '../../../base/json/exact-json.ts'
import type { Column } from '../../../services/sql/adhoc/session.ts'
import type { Printer } from './printer.ts'

/** Prints a JSON array with one object on each line. Numbers keep all their digits. */
export function jsonPrinter(columns: readonly Column[]): Printer {
  const labels = columns.map(({ name }) => `${JSON.stringify(name)}:`)
  let count = 0
  return {
    rows: (rows) =>
      rows
        .map((row) => {
          const members = row.map((value, at) => `${labels[at]}${exactText(value)}`)
          return `${count++ === 0 ? '[' : ','}\n  {${members.join()}}`
        })
        .join(''),
    end: () => (count === 0 ? '[]\n' : '\n]\n'),
  }
}
