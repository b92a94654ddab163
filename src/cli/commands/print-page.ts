import { isatty } from 'node:tty'
import { endWithReader } from '../../env/node/terminal.ts'
import { type Style, styleFor, wantsColour } from '../style.ts'

const STDOUT = 1

/** Prints a text, such as a help page, in the width and colours of the terminal. */
export function printPage(page: (style: Style) => string): void {
  const style = styleFor(wantsColour(isatty(STDOUT), process.env), process.stdout.columns)
  endWithReader()
  process.stdout.write(page(style))
}
