import { columns, title } from '../../columns.ts'
import type { Style } from '../../style.ts'
import { optionTable } from '../help.ts'
import { type Command, type Noun, optionsOf } from './command.ts'

export function nounPage(
  name: string,
  { summary, commands, examples }: Noun,
  style: Style,
): string {
  const rows = Object.entries(commands).map(([verb, command]): [string, string] => [
    `ottla ${name} ${verb} ${command.words}`.trimEnd(),
    command.summary,
  ])
  return page(
    title(style, `ottla ${name}`, summary),
    [style.bold('Commands'), columns(style, rows)],
    [style.bold('Examples'), columns(style, examples)],
    [style.dim(`ottla ${name} COMMAND --help lists its options.`)],
  )
}

export function commandPage(
  full: string,
  command: Command,
  { examples }: Noun,
  style: Style,
): string {
  const { summary, words } = command
  const own = examples.filter(([example]) => example.includes(full))
  return page(
    title(style, full, summary),
    [style.bold('Usage'), `  ${full} ${words} [OPTIONS]`.replace('  [', ' [')],
    [style.bold('Options'), optionTable(style, optionsOf(command))],
    ...(own.length === 0 ? [] : [[style.bold('Examples'), columns(style, own)]]),
  )
}

function page(head: string, ...parts: readonly (readonly string[])[]): string {
  return `${[head, ...parts.map((part) => part.join('\n'))].join('\n\n')}\n`
}
