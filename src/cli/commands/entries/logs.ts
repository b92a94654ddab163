import { optionRows } from '../../help.ts'
import { logsOptions, parseLogs } from '../../logs/options.ts'
import type { BrokerCommand } from '../broker-command.ts'

export const command: BrokerCommand = {
  options: logsOptions,
  help: [
    { heading: 'Usage', usage: ['ottla logs dump|verify|repair [OPTIONS] [PATH…]'] },
    {
      text: 'PATH is a data directory, a partition directory, a .log or a .wal file (default: ./data).',
    },
    {
      heading: 'Commands',
      rows: [
        ['dump', 'show offsets, segments and times, or the frames of a .wal file'],
        ['verify', 'read everything, and report damage and lost records with exit code 1'],
        [
          'repair',
          'restore batches from the write-ahead log, and rebuild indexes, epochs and snapshots; the broker must be stopped',
        ],
      ],
    },
    ...Object.entries(logsOptions).map(([verb, options]) => ({
      heading: `Options of ${verb}`,
      rows: optionRows(options),
    })),
    {
      text: 'Readable records are never removed. Consumers get an error at a damaged batch. After a repair with --give-up-damaged, they skip it.',
    },
    { text: "ottla kafka-dump-log prints the same as Kafka's kafka-dump-log.sh." },
  ],
  async run(args) {
    const parsed = parseLogs(args)
    const { logs } = await import('../logs.ts')
    return logs(parsed)
  },
}
