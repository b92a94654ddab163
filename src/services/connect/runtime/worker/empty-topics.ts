import { errorText } from '../../../../base/error-text.ts'
import { pause } from '../../../../env/pause.ts'
import { simpleName } from '../../plugins/names.ts'
import type { SourceTask } from '../../plugins/task.ts'
import { failureOf } from './failures.ts'
import type { OutputTopics } from './output-topics.ts'
import type { RunContext } from './run.ts'
import { routeFinder } from './topic-routes.ts'

const INTERVAL_MS = 1_000
/** A source with more tables gets no empty topics, which might use up the cluster's partitions. */
const MAX_TABLES = 1_000

/**
 * Creates the topic of each table of a source until `isEnded`, so that the readers of an empty table
 * need not wait. It never rejects: a topic that cannot be created matters only with its first row.
 */
export async function createEmptyTopics(
  { task: { plan }, context }: RunContext,
  source: SourceTask,
  output: OutputTopics,
  isEnded: () => boolean,
): Promise<void> {
  const routeOf = routeFinder(plan)
  const mayGetKey = plan.transforms.some(({ className }) => simpleName(className) === 'ValueToKey')
  const done = new Set<string>()
  for (; source.tables && !isEnded(); await pause(context.clock, INTERVAL_MS)) {
    const all = source.tables()
    const added = all.length > MAX_TABLES ? [] : all.filter(({ topic }) => !done.has(topic))
    for (const [topic, tables] of Map.groupBy(added, (table) => routeOf(table.topic).topic)) {
      if (isEnded()) return
      const hasKeys = tables.every(({ hasKey }) => hasKey)
      try {
        if (topic && (hasKeys || !mayGetKey)) await output.create(topic, hasKeys)
      } catch (error) {
        if (failureOf(error).kind === 'unavailable') break
        context.logger.warn({ topic, reason: errorText(error) }, 'a table has no topic yet')
      }
      for (const table of tables) done.add(table.topic)
    }
  }
}
