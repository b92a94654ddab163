import { wrapText } from '../src/cli/columns.ts'
import {
  COMMANDS,
  type CommandRow,
  DEFAULT_COMMAND,
  fileNameOf,
  isKafkaCommand,
} from '../src/cli/command-table.ts'
import { loadBrokerCommand } from '../src/cli/commands/dispatch.ts'
import { optionRows, type Row, type Section } from '../src/cli/help.ts'
import { clusterOptions, listedCommands, localOptions } from '../src/cli/tools/ottla/command.ts'
import { loadNoun } from '../src/cli/tools/run-tool.ts'

const WIDTH = 100

/** Returns the content of docs/reference/cli.md. */
export async function cliPage(): Promise<string> {
  const own = COMMANDS.filter((row) => !isKafkaCommand(row))
  const parts = [
    '# Commands',
    prose(
      'Written by `npm run docs` from `src/cli/command-table.ts` and the options of each command; do not edit.',
    ),
    own.map((row) => `[\`${row.name}\`](#ottla-${fileNameOf(row)})`).join(' ·\n'),
    prose(
      `Without a command, \`ottla\` runs \`${DEFAULT_COMMAND}\`. [Kafka's tools](#kafkas-tools) are commands, too.`,
    ),
    '## Options',
    prose(
      'An option is written as `--name value`, `--name=value`, `-n value` or `-nvalue`. Commands that connect to a cluster accept a name that is abbreviated while that is unambiguous; scripts should spell it out, because a release may add options. If an option is given twice and is not repeatable, the last value counts. `--` ends the options. `-h` or `--help` explains any command.',
    ),
    '### Times',
    prose(
      'Where a time goes, write an age (`30s`, `10m`, `1h30m`, `7d`, `2w`, `PT2H`), `now`, a date with or without a time (`2026-12-24T18:00+01:00`; UTC if it has no zone), or `@MILLISECONDS` since 1970. A number alone is an offset. In `topic` and `config`, the value of a key that ends in `.ms` may have such a unit too: `retention.ms=7d`.',
    ),
    '### Client options',
    prose(
      'The commands that connect to a cluster work with any Kafka cluster, and have these options besides their own.',
    ),
    termList(optionRows(clusterOptions)),
    ...(await Promise.all(own.map(commandParts))).flat(),
    "## Kafka's tools",
    prose(
      'These take the options of the programs in the `bin` folder of Apache Kafka. Run `ottla kafka-topics`, or a link to `ottla` with the name `kafka-topics` or `kafka-topics.sh`. `--help` lists the options.',
    ),
    termList(COMMANDS.filter(isKafkaCommand).map(({ name, summary }) => [name, summary])),
  ]
  return `${parts.filter(Boolean).join('\n\n')}\n`
}

async function commandParts(row: CommandRow): Promise<string[]> {
  const head = `## ottla ${row.name}`
  if (row.program === 'broker') {
    const usage = [usageOf(row.name, row.words ?? '')]
    const { help = [{ usage }] } = await loadBrokerCommand(row)
    return [head, sentence(row.summary), ...help.flatMap(sectionParts)]
  }
  const noun = await loadNoun(row)
  const { commands, examples } = noun
  const verbs = listedCommands(noun).map(([verb, command]) => {
    const isLocal = 'runLocally' in command
    return {
      usage: usageOf(row.name, verb, command.words),
      summary: `${command.summary}${isLocal ? '. It takes no client options' : ''}`,
      options: optionRows({ ...command.options, ...(isLocal ? localOptions : {}) }),
    }
  })
  const isShared = (option: Row) =>
    verbs.length > 1 &&
    verbs.every(({ options }) => options.some((other) => termList([other]) === termList([option])))
  const shared = termList(verbs[0]?.options.filter(isShared) ?? [])
  const isSingle = Object.hasOwn(commands, '')
  const parts = verbs.flatMap(({ usage, summary, options }) => [
    isSingle ? shell([usage]) : `### \`${usage}\``,
    sentence(summary),
    termList(options.filter((option) => !isShared(option))),
  ])
  if (shared !== '') parts.unshift('All of these commands take:', shared)
  const shown = examples.length === 0 ? [] : sectionParts({ heading: 'Examples', rows: examples })
  return isSingle ? [head, ...parts, ...shown] : [head, sentence(row.summary), ...shown, ...parts]
}

function sectionParts(section: Section): string[] {
  const { heading } = section
  if ('usage' in section) return [shell(section.usage)]
  const title = heading === undefined ? [] : [`**${heading}**`]
  if ('text' in section) return [...title, prose(section.text)]
  if (heading === 'Examples') {
    return [
      ...title,
      shell(section.rows.map(([line, why]) => (why === '' ? line : `${line}  # ${why}`))),
    ]
  }
  if (heading === 'Options') return [termList(section.rows)]
  return [...title, termList(section.rows)]
}

function usageOf(...words: readonly string[]): string {
  return ['ottla', ...words].filter((word) => word !== '').join(' ')
}

/** Leaves out `--help`, which every command has. */
function termList(rows: readonly Row[]): string {
  return rows
    .filter(([term]) => !term.endsWith('--help'))
    .map(([term, text]) => `- \`${term.trim()}\`: ${text.replaceAll(/[*<]/g, '\\$&')}`)
    .join('\n')
}

function shell(lines: readonly string[]): string {
  return ['```sh', ...lines, '```'].join('\n')
}

function sentence(summary: string): string {
  return prose(`${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`)
}

function prose(text: string): string {
  return wrapText(text, WIDTH).join('\n')
}
