import type { Section } from '../help.ts'
import type { OptionTable } from '../parse-options.ts'

/** What a file in entries/ exports as `command`. */
export interface BrokerCommand {
  /** For each verb, or for '' if the options do not depend on one. A release promises these. */
  readonly options: Readonly<Record<string, OptionTable>>
  /** Without a page, the command runs even if it is asked for help. */
  readonly help?: readonly Section[]
  /** Whether the words after `--` belong to another program, even --help. */
  readonly runsProgram?: true
  /**
   * Gets the words after the name. Throws `UsageError` for an invalid command line. Imports what
   * takes time to load, so that help and errors come without it.
   */
  readonly run: (args: readonly string[]) => Promise<void> | void
}
