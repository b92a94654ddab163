import type { Section } from '../help.ts'
import type { OptionTable } from '../parse-options.ts'

/** What a file in entries/ exports as `command`. */
export interface BrokerCommand {
  /** The options by verb, or under '' if they do not depend on one. Later releases keep them. */
  readonly options: Readonly<Record<string, OptionTable>>
  /** The help page. A command without one runs even if it is asked for help. */
  readonly help?: readonly Section[]
  /** Whether the words after `--` belong to another program, even --help. */
  readonly runsProgram?: true
  /**
   * Runs the command with the words after its name, and throws `UsageError` for invalid ones. It
   * should import slow modules on demand, so that help and errors come quickly.
   */
  readonly run: (args: readonly string[]) => Promise<void> | void
}
