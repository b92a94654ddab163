import type { CommandRow } from '../../command-table.ts'
import { helpPage, optionRows, type Row } from '../../help.ts'
import type { Style } from '../../style.ts'
import { type Command, listedCommands, type Noun, optionsOf } from './command.ts'

export function nounPage({ name, summary }: CommandRow, noun: Noun, style: Style): string {
  const rows = listedCommands(noun).map(
    ([verb, command]): Row => [`ottla ${name} ${verb} ${command.words}`.trimEnd(), command.summary],
  )
  const page = helpPage(style, `ottla ${name}`, summary, [
    { heading: 'Commands', rows },
    { heading: 'Examples', rows: noun.examples },
  ])
  return `${page}\n${style.dim(`ottla ${name} COMMAND --help lists its options.`)}\n`
}

export function commandPage(
  full: string,
  command: Command,
  { examples }: Noun,
  style: Style,
): string {
  const { summary, words } = command
  const own = examples.filter(([example]) => example.includes(full))
  return helpPage(style, full, summary, [
    { heading: 'Usage', usage: [`${`${full} ${words}`.trimEnd()} [OPTIONS]`] },
    { heading: 'Options', rows: optionRows(optionsOf(command)) },
    ...(own.length === 0 ? [] : [{ heading: 'Examples', rows: own }]),
  ])
}
