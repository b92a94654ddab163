import { isatty } from 'node:tty'
import { endWithReader } from '../../env/node/terminal/terminal.ts'
import { type Style, styleFor, wantsColour } from '../style.ts'

const STDOUT = 1

/** Prints a text, such as a help page, in the width and colours of the terminal. */
export function printPage(page: (style: Style) => string): void {
  endWithReader()
  process.stdout.write(page(outputStyle()))
}

/** Like `printPage`, but a text that is longer than the terminal goes through a pager. */
export async function printLongPage(page: (style: Style) => string): Promise<void> {
  const text = page(outputStyle())
  const { PAGER: pager = 'less', TERM: terminal } = process.env
  const canPage = isatty(STDOUT) && terminal !== 'dumb' && pager !== ''
  const isLong = text.split('\n').length > process.stdout.rows
  if (canPage && isLong && (await showInPager(pager, text))) return
  printPage(() => text)
}

/** Resolves to false if the pager is missing or has failed. */
async function showInPager(pager: string, input: string): Promise<boolean> {
  const { spawnSync } = await import('node:child_process')
  // Ctrl-C is meant for the pager, which must not be left behind in the terminal.
  process.on('SIGINT', () => undefined)
  const { status } = spawnSync(pager, {
    input,
    shell: true,
    stdio: ['pipe', 'inherit', 'ignore'],
    // As for git, less shows colours and leaves the text on the screen.
    env: { LESS: 'FRX', ...process.env },
  })
  return status === 0 || status === null
}

function outputStyle(): Style {
  return styleFor(wantsColour(isatty(STDOUT), process.env), process.stdout.columns)
}
