import { helpOption, optionRows } from '../../help.ts'
import { stopOptions } from '../../options.ts'
import { parseOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { BrokerCommand } from '../broker-command.ts'

export const command: BrokerCommand = {
  options: { '': stopOptions },
  help: [
    { heading: 'Usage', usage: ['ottla stop [--data-dir DIR]'] },
    {
      text: 'Waits until the nodes have stopped, and prints the report of --check. It exits with 1 if the check or a node has failed, or if nothing was running.',
    },
    { heading: 'Options', rows: optionRows({ ...stopOptions, ...helpOption }) },
  ],
  async run(args) {
    const parsed = parseOptions(stopOptions, args, { command: 'ottla stop' })
    const [extra] = parsed.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    return (await import('../stop.ts')).stop(parsed.one('data-dir'))
  },
}
