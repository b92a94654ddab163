import { optionRows } from '../../help.ts'
import { kafkaDumpOptions, parseKafkaDumpLog } from '../../logs/options.ts'
import type { BrokerCommand } from '../broker-command.ts'

export const command: BrokerCommand = {
  options: { '': kafkaDumpOptions },
  help: [
    { heading: 'Usage', usage: ['kafka-dump-log --files FILE,… [OPTIONS]'] },
    { heading: 'Options', rows: optionRows(kafkaDumpOptions) },
  ],
  async run(args) {
    const parsed = parseKafkaDumpLog(args)
    const { logs } = await import('../logs.ts')
    return logs(parsed)
  },
}
