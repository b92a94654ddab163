import type { SqlText } from '../../engine/sql-text.ts'
import type { PlannedVersions } from './as-of-join.ts'
import type { Sink } from './sink.ts'
import type { TopicTable } from './topic-table.ts'

interface Statement {
  readonly at: number
  readonly streams: ReadonlySet<TopicTable>
  readonly sink: Sink
  readonly versions: readonly PlannedVersions[]
}

/** Returns the topics that the script writes from a stream, directly or through other topics. */
export function topicsFedBy(statements: readonly Statement[], stream: TopicTable): Set<string> {
  const fed = new Set<string>()
  const follow = (from: string) => {
    for (const { streams, sink } of statements) {
      if (sink.topic === undefined || fed.has(sink.topic)) continue
      if (![...streams].some(({ topic }) => topic === from)) continue
      fed.add(sink.topic)
      follow(sink.topic)
    }
  }
  follow(stream.topic)
  return fed
}

/** Throws `SqlError` if a stream would wait for a table that cannot move while it waits. */
export function refuseEndlessWaits(sql: SqlText, statements: readonly Statement[]): void {
  for (const { at, streams, versions } of statements) {
    for (const { table } of versions.filter(({ table }) => table.idleMs === 0 && !table.end)) {
      const stream = [...streams].find((each) => topicsFedBy(statements, each).has(table.topic))
      if (stream === undefined) continue
      const reason = `this join cannot wait for ${table.name}, since the script fills it from ${stream.name}`
      const advice = `Fill it in a query of its own, or give it the option 'scan.watermark.idle-timeout' = '5 s' to join the versions that it has`
      throw sql.errorAt(at, `${reason}. ${advice}`)
    }
  }
}
