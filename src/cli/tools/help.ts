import { columns } from '../columns.ts'
import type { Style } from '../style.ts'
import type { ToolOptions } from './options.ts'

/** Formats the options of a command and their descriptions in two columns. */
export function optionTable(style: Style, options: ToolOptions): string {
  const rows = Object.entries(options).map(
    ([name, { short, argument, isOptional, doc }]): [string, string] => {
      const value =
        argument === undefined ? '' : isOptional === true ? ` [${argument}]` : ` ${argument}`
      return [`${short === undefined ? '' : `-${short}, `}--${name}${value}`, doc]
    },
  )
  return columns(style, rows)
}
