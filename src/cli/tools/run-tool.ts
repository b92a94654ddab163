import {
  type CommandRow,
  type FoundCommand,
  fileNameOf,
  findCommand,
  isKafkaCommand,
  KAFKA_PREFIX,
} from '../command-table.ts'
import { UsageError } from '../usage-error.ts'
import type { ToolWorld } from './context.ts'
import type { KafkaTool } from './kafka/kafka-tool.ts'
import { runKafkaTool } from './kafka/run-kafka-tool.ts'
import type { ClientCommand } from './ottla/command.ts'
import { runCommand } from './ottla/run-command.ts'

const MISUSED = 2

/**
 * Imports a command's file. The bundle has all files that fit the path, but only this one runs.
 * `@vite-ignore` keeps Vitest from listing them, since its cache would then hide a new file.
 */
export async function loadNoun(row: CommandRow): Promise<ClientCommand> {
  const file: { command: ClientCommand } = await import(
    /* @vite-ignore */ `./ottla/${fileNameOf(row)}.ts`
  )
  return file.command
}

export async function loadKafkaTool({ name }: CommandRow): Promise<KafkaTool> {
  const file: { command: KafkaTool } = await import(`./kafka/${name.slice(KAFKA_PREFIX.length)}.ts`)
  return file.command
}

/** Runs a client command. Resolves to the exit code, and rejects only in case of a bug. */
export async function runTool(words: readonly string[], world: ToolWorld): Promise<number> {
  let found: FoundCommand
  try {
    found = findCommand(words)
  } catch (error) {
    if (!(error instanceof UsageError)) throw error
    world.terminal.complain(`ottla: ${error.message}\n`)
    return MISUSED
  }
  const { row, isHelp } = found
  const args = isHelp ? [...found.args, '--help'] : found.args
  return isKafkaCommand(row)
    ? runKafkaTool(row, await loadKafkaTool(row), args, world)
    : runCommand(row, await loadNoun(row), args, world)
}
