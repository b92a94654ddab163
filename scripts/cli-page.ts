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
import { TIME_FORMS } from '../src/cli/tools/moments.ts'
import { clusterOptions, listedCommands, localOptions } from '../src/cli/tools/ottla/command.ts'
import { loadNoun } from '../src/cli/tools/run-tool.ts'

const WIDTH = 100

/** The command that first explains each option on the page, by the line of that option. */
type Explained = Map<string, string>

/** Returns the content of docs/reference/cli.md. */
export async function cliPage(): Promise<string> {
  const own = COMMANDS.filter((row) => !isKafkaCommand(row))
  const explained: Explained = new Map()
  const commands: string[] = []
  for (const row of own) commands.push(...(await commandParts(row, explained)))
  const parts = [
    '# Commands',
    prose(
      'Written by `npm run docs` from `src/cli/command-table.ts` and the options of each command; do not edit.',
    ),
    own.map((row) => `[\`${row.name}\`](#ottla-${fileNameOf(row)})`).join(',\n'),
    prose(
      `Without a command, \`ottla\` runs \`${DEFAULT_COMMAND}\`. [Kafka's tools](#kafkas-tools) are commands, too. [Configuration keys](configuration.md) lists what \`--set\` takes.`,
    ),
    '## Options',
    prose(
      'An option is written as `--name value`, `--name=value`, `-n value` or `-nvalue`. Commands that connect to a cluster accept a name that is abbreviated while that is unambiguous; scripts should spell it out, because a release may add options. If an option is given twice and is not repeatable, the last value counts. `--` ends the options. `-h` or `--help` explains any command, and shows examples.',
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
    ...commands,
    "## Kafka's tools",
    prose(
      'These take the options of the programs in the `bin` folder of Apache Kafka. Run `ottla kafka-topics`, or a link to `ottla` with the name `kafka-topics` or `kafka-topics.sh`. `--help` explains each tool.',
    ),
    prose(
      COMMANDS.filter(isKafkaCommand)
        .map(({ name }) => `\`${name}\``)
        .join(', '),
    ),
  ]
  return `${parts.filter(Boolean).join('\n\n')}\n`
}

async function commandParts(row: CommandRow, explained: Explained): Promise<string[]> {
  const head = `## ottla ${row.name}`
  if (row.program === 'broker') {
    const usage = [usageOf(row.name, row.words ?? '')]
    const { help = [{ usage }] } = await loadBrokerCommand(row)
    const parts = help.flatMap((section) =>
      section.heading === 'Options' && 'rows' in section
        ? [optionList(section.rows, row.name, explained)]
        : sectionParts(section),
    )
    return [head, sentence(row.summary), ...parts]
  }
  const noun = await loadNoun(row)
  const verbs = listedCommands(noun).map(([verb, command]) => {
    const isLocal = 'runLocally' in command
    return {
      name: `${row.name} ${verb}`.trim(),
      usage: usageOf(row.name, verb, command.words),
      summary: `${command.summary}${isLocal ? '. It takes no client options' : ''}`,
      options: optionRows({ ...command.options, ...(isLocal ? localOptions : {}) }),
    }
  })
  const isShared = (option: Row) =>
    verbs.length > 1 &&
    verbs.every(({ options }) => options.some((other) => termList([other]) === termList([option])))
  const shared = termList(verbs[0]?.options.filter(isShared) ?? [])
  const isSingle = Object.hasOwn(noun.commands, '')
  const parts = verbs.map(({ name, usage, summary, options }) => {
    const own = options.filter((option) => !isShared(option))
    const list = optionList(own, name, explained)
    if (isSingle) return [shell([usage]), sentence(summary), list]
    return [`- \`${usage}\`: ${summary}`, list.replaceAll(/^-/gm, '  -')]
  })
  if (isSingle) return [head, ...parts.flat()]
  const list = parts.flat().filter(Boolean).join('\n')
  const common = shared === '' ? [] : ['All of these commands take:', shared]
  return [head, sentence(row.summary), list, ...common]
}

/**
 * Lists the options of a command. Those that an earlier command explains refer to that one, unless
 * it is in another section and explains only one of them.
 */
function optionList(options: readonly Row[], command: string, explained: Explained): string {
  const own = options.filter(([term]) => !term.endsWith('--help'))
  const sourceOf = (option: Row) => explained.get(termList([option]))
  const referred = new Set<Row>()
  const references = [...new Set(own.map(sourceOf))].flatMap((source) => {
    const same = own.filter((option) => sourceOf(option) === source)
    const isNear = source?.split(' ')[0] === command.split(' ')[0]
    if (source === undefined || (same.length === 1 && !isNear)) return []
    for (const option of same) referred.add(option)
    const names = same.map(([term]) => `\`${/--[\w-]+/.exec(term)?.[0]}\``)
    return [`- ${names.join(', ')}: see \`${source}\``]
  })
  const rest = own.filter((option) => !referred.has(option))
  for (const option of rest) explained.set(termList([option]), sourceOf(option) ?? command)
  return [termList(rest), ...references].filter(Boolean).join('\n')
}

/** Leaves the examples to `--help`, and the ways to set a key to configuration.md. */
function sectionParts(section: Section): string[] {
  const { heading } = section
  if (heading === 'Examples' || heading === 'Settings') return []
  if ('usage' in section) return [shell(section.usage)]
  const title = heading === undefined ? [] : [`**${heading}**`]
  if ('text' in section) return [...title, prose(section.text)]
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
    .replaceAll(`a time: ${TIME_FORMS}`, 'a [time](#times)')
    .replaceAll(TIME_FORMS, 'a [time](#times)')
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
