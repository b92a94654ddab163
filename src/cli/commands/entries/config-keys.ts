import { configKeys } from '../../config-keys.ts'
import { UsageError } from '../../usage-error.ts'
import type { BrokerCommand } from '../broker-command.ts'
import { printPage } from '../print-page.ts'

export const command: BrokerCommand = {
  options: {},
  help: [
    { heading: 'Usage', usage: ['ottla config keys [PATTERN]'] },
    {
      text: 'Prints the broker, topic and group keys whose names contain PATTERN, with their types and defaults, and whether they can be changed while the broker runs.',
    },
  ],
  run([pattern, ...rest]) {
    if (rest.length > 0) {
      throw new UsageError('expected ottla config keys [PATTERN]; see ottla config keys --help')
    }
    printPage((style) => configKeys(style, pattern))
  },
}
