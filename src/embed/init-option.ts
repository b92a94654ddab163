import { OWN_CLIENT_ID } from '../broker/api/services-of-nodes.ts'
import { NodeClock } from '../env/node/clock.ts'
import { warn } from '../env/node/warning.ts'
import { StartProgress } from '../launch/start-progress.ts'
import type { ClusterView } from './cluster-view.ts'
import type { StartOptions } from './contract.ts'
import type { Init } from './init/init-host.ts'
import type { Target } from './init/target.ts'
import { loggerOf } from './logger.ts'
import { nodesInProcess } from './nodes-in-process.ts'
import { allServed, createTopics } from './topics.ts'

/** Reads the file of the option `init`, and returns the options with its users added. */
export async function withInit<Options extends StartOptions>(
  options: Options,
): Promise<[Options, Init | undefined]> {
  if (options.init === undefined) return [options, undefined]
  const { readInit } = await import('./init/init-host.ts')
  const logger = loggerOf(options)
  const progress = new StartProgress(new NodeClock(), logger)
  const init = await readInit(options.init, {
    warn,
    note: (text) => logger.info({}, text),
    progress: (step, percent) => progress.report(step, percent, 100, 0),
  })
  await init.check()
  return [{ ...options, users: init.withUsers(options.users ?? []) }, init]
}

/** Adds what the nodes lack of an init file. Resolves when all of them serve it. */
export async function fill(
  view: ClusterView,
  clock: Target['clock'],
  init: Init | undefined,
): Promise<void> {
  if (init === undefined) return
  await init.fill({
    broker: view.running[0] ?? view.newest,
    clock,
    access: nodesInProcess(view),
    clientId: OWN_CLIENT_ID,
    createTopics: (topics) => createTopics(view, topics),
  })
  await view.replicated()
  await allServed(view)
}
