import { optionRows } from '../../help.ts'
import { parseServerStart, serverStartOptions } from '../../parse-serve.ts'
import type { BrokerCommand } from '../broker-command.ts'
import { serveWith } from './serve.ts'

export const command: BrokerCommand = {
  options: { '': serverStartOptions },
  help: [
    { heading: 'Usage', usage: ['kafka-server-start FILE [--override KEY=VALUE]…'] },
    { heading: 'Options', rows: optionRows(serverStartOptions) },
  ],
  run: (args) => serveWith(parseServerStart(args)),
}
