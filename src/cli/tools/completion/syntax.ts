import { NODE_ACTIONS } from '../../../launch/node-actions.ts'
import { type CommandRow, isKafkaCommand } from '../../command-table.ts'
import { helpOption, manualOptions } from '../../help.ts'
import { kafkaDumpOptions, logsOptions } from '../../logs/options.ts'
import {
  clusterOptions,
  runOptions,
  serveOptions,
  statusOptions,
  stopOptions,
} from '../../options.ts'
import type { OptionTable } from '../../parse-options.ts'
import { serverStartOptions } from '../../parse-serve.ts'
import { listedCommands, optionsOf } from '../ottla/command.ts'
import { loadKafkaTool, loadNoun } from '../run-tool.ts'

/** What may follow a command, or one of its verbs. */
export interface Syntax {
  readonly options: OptionTable
  /** The positional arguments as the help shows them, such as `TOPIC [FILE]`. */
  readonly words: string
  readonly summary?: string
}

/** The syntax of each verb. The key '' is for a command line without a verb. */
export type Verbs = Readonly<Record<string, Syntax>>

const each = (verbs: readonly string[], syntax: Syntax): Verbs =>
  Object.fromEntries(verbs.map((verb) => [verb, syntax]))

/** The syntax of the broker's commands. Importing their files would bundle the whole broker. */
const OF_BROKER: Readonly<Record<string, Verbs>> = {
  serve: { '': { options: serveOptions, words: '' } },
  run: { '': { options: runOptions, words: 'FILE…' } },
  cluster: each(['', 'status', ...NODE_ACTIONS], { options: clusterOptions, words: '' }),
  status: { '': { options: statusOptions, words: '' } },
  stop: { '': { options: stopOptions, words: '' } },
  logs: Object.fromEntries(
    Object.entries(logsOptions).map(([verb, options]) => [verb, { options, words: 'FILE…' }]),
  ),
  help: { '': { options: manualOptions, words: '' } },
  'config keys': { '': { options: {}, words: 'KEY' } },
  'kafka-dump-log': { '': { options: kafkaDumpOptions, words: '' } },
  'kafka-server-start': { '': { options: serverStartOptions, words: 'FILE' } },
}

export async function verbsOf(row: CommandRow): Promise<Verbs> {
  const verbs = Object.entries(await withoutHelp(row))
  return Object.fromEntries(
    verbs.map(([verb, it]) => [verb, { ...it, options: { ...it.options, ...helpOption } }]),
  )
}

async function withoutHelp(row: CommandRow): Promise<Verbs> {
  if (row.program === 'broker') return OF_BROKER[row.name] ?? { '': { options: {}, words: '' } }
  if (isKafkaCommand(row)) {
    const { options, usage = '' } = await loadKafkaTool(row)
    const verbs = usage.split('|').flatMap((part) => /^\s*([a-z][a-z-]*)/.exec(part)?.[1] ?? [])
    return each(['', ...verbs], { options, words: '' })
  }
  const listed = listedCommands(await loadNoun(row))
  return Object.fromEntries(
    listed.map(([verb, it]) => [
      verb,
      { options: optionsOf(it), words: it.words, summary: it.summary },
    ]),
  )
}
