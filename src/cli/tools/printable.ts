import { escapeControlsInLines } from '../../base/escape-controls.ts'
import type { Terminal } from '../../env/terminal.ts'

/**
 * Prepares content that clients may have chosen for standard output. A terminal gets UTF-8 with
 * control characters escaped; a pipe or a file gets the exact bytes.
 */
export function printable(
  { isInteractive }: Pick<Terminal, 'isInteractive'>,
  content: string | Buffer,
): string | Buffer {
  return isInteractive ? escapeControlsInLines(content.toString()) : content
}
