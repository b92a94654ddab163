import { type ParseArgsConfig, parseArgs } from 'node:util'
import { didYouMean } from '../base/nearest.ts'
import { UsageError } from './usage-error.ts'

/**
 * Parses a command line with `node:util`. Throws `UsageError`, which names the help page of the
 * command.
 */
export function readArguments<Config extends ParseArgsConfig>(command: string, config: Config) {
  try {
    return parseArgs(config)
  } catch (error) {
    throw new UsageError(complaintOf(error, command, config.options))
  }
}

/** Shortens the error messages of Node's parser to one line. */
function complaintOf(
  error: unknown,
  command: string,
  options: ParseArgsConfig['options'] = {},
): string {
  const message = error instanceof Error ? error.message : String(error)
  const unknown = /^Unknown option '([^']+)'/.exec(message)?.[1]
  if (unknown !== undefined) {
    const known = Object.keys(options).map((name) => `--${name}`)
    return `unknown option ${unknown}${didYouMean(unknown, known, `; see ${command} --help`)}`
  }
  const missing =
    /^Option '(?:-\w, )?(--[\w-]+)(?: <value>)?' argument (missing|is ambiguous)/.exec(message)
  if (missing !== null) return `${missing[1]} needs a value`
  const superfluous = /^Option '(?:-\w, )?(--[\w-]+)' does not take an argument/.exec(message)
  if (superfluous !== null) return `${superfluous[1]} takes no value`
  return message.split('\n', 1)[0] ?? message
}
