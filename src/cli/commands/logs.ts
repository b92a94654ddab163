import { isatty } from 'node:tty'
import { NodeDisk } from '../../env/node/disk/disk.ts'
import { endWithReader } from '../../env/node/terminal/terminal.ts'
import { logsCommand } from '../logs/command.ts'
import type { LogsCommand } from '../logs/options.ts'
import { styleFor, wantsColour } from '../style.ts'

const STDOUT = 1

export async function logs(command: LogsCommand): Promise<void> {
  endWithReader()
  const code = await logsCommand(command, {
    disk: new NodeDisk(),
    isTerminal: isatty(STDOUT),
    style: styleFor(wantsColour(isatty(STDOUT), process.env)),
    // On an error the promise stays pending: the reader has gone or the disk is full, and the
    // process ends.
    write: (text) =>
      new Promise((resolve) => process.stdout.write(text, (error) => error || resolve())),
    writeError: (text) => new Promise((resolve) => process.stderr.write(text, () => resolve())),
  })
  process.exit(code)
}
