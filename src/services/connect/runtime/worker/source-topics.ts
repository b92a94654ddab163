import { inChunks } from '../../../../base/in-chunks.ts'
import { listOffsets, OffsetTime, PARTITIONS_PER_REQUEST } from '../../../../client/offsets.ts'
import { listTopics } from '../../../../client/topics.ts'
import { simpleName } from '../../plugins/names.ts'
import type { SourceTopics } from '../../plugins/task.ts'
import type { RunContext } from './run.ts'
import type { SourceQueue } from './source-queue.ts'
import { findStaleKeys } from './stale-keys.ts'
import { routeFinder } from './topic-routes.ts'

/** Returns what answers a source's questions about its topics. */
export function sourceTopicsOf(run: RunContext, queue: SourceQueue): SourceTopics {
  const { client, writer } = run
  const { transforms, keyConverter } = run.task.plan
  const routeOf = routeFinder({ transforms })
  const destinationsOf = (given: string) => {
    const { topic } = routeOf(given)
    if (topic === undefined) return writer.entries.all('topic').map(({ id }) => `${id['topic']}`)
    return topic === null ? [] : [topic]
  }
  return {
    hasKeySchemas:
      simpleName(keyConverter.className) !== 'StringConverter' &&
      keyConverter.config['schemas.enable'] !== 'false',
    holdsTable: (topic) => routeOf(topic).topic !== null,
    isTransformed: (topic) => routeOf(topic).isTransformed,
    destinationsOf,
    async unwritten(topics) {
      const wanted = new Set(topics.flatMap(destinationsOf))
      const found = (await listTopics(client)).filter(({ name }) => wanted.has(name))
      const time = OffsetTime.latest
      const questions = found.flatMap(({ name: topic, partitionCount }) =>
        Array.from({ length: partitionCount }, (_, partition) => ({ topic, partition, time })),
      )
      const written = new Set<string>()
      for (const some of inChunks(questions, PARTITIONS_PER_REQUEST)) {
        for (const end of await listOffsets(client, some))
          if (end.offset !== 0) written.add(end.topic)
      }
      return new Set(topics.filter((one) => !destinationsOf(one).some((to) => written.has(to))))
    },
    async *staleKeys(search) {
      const { topic, isTransformed } = routeOf(search.topic)
      if (!topic || isTransformed) yield 'transformed'
      else if (await run.refusal('read', topic)) yield 'denied'
      else {
        await queue.allCommitted()
        yield* findStaleKeys(run, { ...search, topic })
      }
    },
  }
}
