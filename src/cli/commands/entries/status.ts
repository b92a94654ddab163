import { helpOption, optionRows } from '../../help.ts'
import { statusOptions } from '../../options.ts'
import { parseOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { BrokerCommand } from '../broker-command.ts'

export const command: BrokerCommand = {
  options: { '': statusOptions },
  help: [
    { heading: 'Usage', usage: ['ottla status [--all] [-o json]'] },
    {
      text: 'Shows each ottla serve, run and cluster of this project with its addresses, services, health and log. The project is the Git repository, or else the folders above and below this one. It exits with 1 if nothing runs.',
    },
    {
      text: 'The health is healthy, degraded or unavailable. In the foreground, serve and run are only shown as running.',
    },
    {
      text: 'Your list of instances is in ~/.local/state/ottla, or in /tmp/ottla-UID if that cannot be written. The variable OTTLA_STATE_DIR names another folder.',
    },
    { heading: 'Options', rows: optionRows({ ...statusOptions, ...helpOption }) },
  ],
  async run(args) {
    const parsed = parseOptions(statusOptions, args, { command: 'ottla status' })
    const [extra] = parsed.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    const isJson = parsed.choice('output', ['table', 'json']) === 'json'
    return (await import('../status.ts')).status(parsed.has('all'), isJson)
  },
}
