import { version } from '../../../base/version.ts'
import type { BrokerCommand } from '../broker-command.ts'
import { printPage } from '../print-page.ts'

export const command: BrokerCommand = {
  options: {},
  help: [{ heading: 'Usage', usage: ['ottla version', 'ottla --version'] }],
  run: () => printPage(() => `${version}\n`),
}
