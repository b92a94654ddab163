import { isatty } from 'node:tty'
import { version } from '../../base/version.ts'
import { endWithReader } from '../../env/node/terminal.ts'
import type { Command } from '../command-line.ts'
import { page } from '../help.ts'
import { styleFor, wantsColour } from '../style.ts'

const STDOUT = 1

/** Prints a help page, the version or the configuration keys. */
export function printPage(
  command: Extract<Command, { name: 'help' | 'version' | 'config keys' }>,
): void {
  const style = styleFor(wantsColour(isatty(STDOUT), process.env), process.stdout.columns)
  endWithReader()
  process.stdout.write(page(command, style, version))
}
