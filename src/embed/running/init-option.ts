import { OWN_CLIENT_ID } from '../../broker/api/services-of-nodes.ts'
import type { Logger } from '../../env/env.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { createDeclaredTopics } from '../../launch/declared-topics.ts'
import type { NodeInit } from '../../launch/start-node.ts'
import { StartProgress } from '../../launch/start-progress.ts'
import type { Init } from '../init/init-host.ts'
import type { Target } from '../init/target.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { nodesInProcess } from '../view/nodes-in-process.ts'
import { allServed, createTopics, declaredTopic } from '../view/topics.ts'

/** Reads the file of the option `init`. */
export async function readInitOption(path: string, logger: Logger): Promise<Init> {
  const { readInit } = await import('../init/init-host.ts')
  const progress = new StartProgress(new NodeClock(), logger)
  return readInit(path, {
    warn,
    note: (text) => logger.info({}, text),
    progress: (step, percent) => progress.report(step, percent, 100, 0),
  })
}

/** Returns the file for the start of nodes. Of those that start together, only one loads it. */
export function nodeInitOf(init: Init): NodeInit {
  let filled: Promise<void> | undefined
  const fill: NodeInit['fill'] = (node, access) => {
    filled ??= init.fill({
      broker: node.broker,
      clock: access.env.clock,
      access,
      clientId: OWN_CLIENT_ID,
      createTopics: (topics, warn) =>
        createDeclaredTopics({ ...node, warn }, topics.map(declaredTopic)),
    })
    return filled.finally(() => {
      filled = undefined
    })
  }
  return { check: init.check, fill }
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
