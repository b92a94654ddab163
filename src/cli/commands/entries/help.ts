import { version } from '../../../base/version.ts'
import { overview } from '../../overview.ts'
import type { BrokerCommand } from '../broker-command.ts'
import { printPage } from '../print-page.ts'

/** `ottla help COMMAND` does not come here: `findCommand` returns that command. */
export const command: BrokerCommand = {
  options: {},
  run: () => printPage((style) => overview(style, version)),
}
