import { helpOption, optionRows } from '../../help.ts'
import { stopOptions } from '../../options.ts'
import { parseOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { BrokerCommand } from '../broker-command.ts'

export const command: BrokerCommand = {
  options: { '': stopOptions },
  help: [
    { heading: 'Usage', usage: ['ottla stop [--all | --data-dir DIR] [--timeout SECONDS]'] },
    {
      text: 'Ends what was started with --detach in this folder, or else in the nearest folder of the project above it. The program of ottla run and all processes that it has started get SIGTERM, and SIGKILL after 10 seconds or --timeout. On Windows they are ended at once.',
    },
    {
      text: 'Waits until the nodes have stopped, and prints the report of --check. It exits with 1 if the check or a node has failed, or if nothing was running.',
    },
    { heading: 'Options', rows: optionRows({ ...stopOptions, ...helpOption }) },
  ],
  async run(args) {
    const parsed = parseOptions(stopOptions, args, { command: 'ottla stop' })
    const [extra] = parsed.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    if (parsed.has('all') && parsed.has('data-dir')) {
      throw new UsageError('--all and --data-dir cannot be combined')
    }
    const seconds = parsed.one('timeout')
    if (seconds !== undefined && !/^\d{1,9}$/.test(seconds)) {
      throw new UsageError('--timeout takes a whole number of seconds, such as 60')
    }
    const graceMs = seconds === undefined ? undefined : Number(seconds) * 1_000
    return (await import('../stop.ts')).stop(parsed.has('all'), parsed.one('data-dir'), graceMs)
  },
}
