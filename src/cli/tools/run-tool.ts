import { didYouMean } from '../../base/nearest.ts'
import type { ToolWorld } from './context.ts'
import { kafkaTools } from './kafka/kafka-tools.ts'
import { runKafkaTool } from './kafka/run-kafka-tool.ts'
import { nouns } from './ottla/nouns.ts'
import { runCommand } from './ottla/run-command.ts'

const MISUSED = 2

/** Runs the given command. Resolves to the exit code, and rejects only in case of a bug. */
export async function runTool(args: readonly string[], world: ToolWorld): Promise<number> {
  const [name = '', ...rest] = args
  if (name === 'help') return runTool([...rest, '--help'], world)
  const kafkaTool = kafkaTools.get(name)
  if (kafkaTool !== undefined) return runKafkaTool(name, await kafkaTool(), rest, world)
  const noun = nouns.get(name)
  if (noun !== undefined) return runCommand(name, await noun(), rest, world)
  const hint = didYouMean(name, [...kafkaTools.keys(), ...nouns.keys()], '; see ottla --help')
  world.terminal.complain(`ottla: unknown command "${name}"${hint}\n`)
  return MISUSED
}
