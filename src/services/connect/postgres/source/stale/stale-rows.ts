import { type Notice, ottla } from '../../../../notices/notice.ts'
import type { SourceTopics } from '../../../plugins/task.ts'
import { psql } from '../../remedies.ts'
import { nameOf, type TableName } from '../catalog.ts'
import { snapshotSteps, UNTIL_SNAPSHOT, updateStep } from '../remedies.ts'
import { DELETES_STALE, type Settings, topicOf } from '../settings.ts'
import type { ListedTable } from '../tables.ts'
import type { Obstacle } from './obstacles.ts'

type Topics = Pick<SourceTopics, 'holdsTable' | 'isTransformed' | 'destinationsOf'>

/** A remedy names this many topics. The notice then stays for the others. */
const MAX_TOPICS = 50

/** Knows what it takes to rid a topic and its copies of stale rows: those that the table has lost. */
export class StaleRows {
  readonly settings: Settings
  /** The tables as they were last listed, and the key's columns of those that are sent, by OID. */
  listed: ReadonlyMap<number, ListedTable> = new Map()
  keys: ReadonlyMap<number, readonly string[]> = new Map()
  readonly #topics: Topics
  readonly #lastObstacleOf: (oid: number) => string | undefined

  constructor(
    settings: Settings,
    topics: Topics,
    lastObstacleOf: (oid: number) => string | undefined,
  ) {
    this.settings = settings
    this.#topics = topics
    this.#lastObstacleOf = lastObstacleOf
  }

  /** True if the config asks for a topic that keeps the deleted rows of this table. */
  areMeant(table: TableName): boolean {
    const { settings } = this
    if (settings.skipped.has('d') || nameOf(table) === settings.signalTable) return true
    return !this.#topics.holdsTable(topicOf(settings, table))
  }

  keyOf({ oid }: TableName): readonly string[] {
    return this.keys.get(oid) ?? []
  }

  /** Returns the obstacle that the config and the publication show, if there is one. */
  obstacleOf(table: TableName & Partial<ListedTable>): Obstacle | undefined {
    if (table.published?.rowfilter || this.settings.overrides.has(nameOf(table))) return 'filtered'
    return this.#topics.isTransformed(topicOf(this.settings, table)) ? 'transformed' : undefined
  }

  remedyOf(all: readonly TableName[], hasNewKey = false): Pick<Notice, 'remedy' | 'until'> {
    const { settings } = this
    const tables = all.filter((table) => !this.areMeant(table))
    if (tables.length === 0) return { remedy: snapshotSteps(settings), until: UNTIL_SNAPSHOT }
    const topicsWith = (...obstacles: Obstacle[]) => {
      const names = tables
        .filter((table) => obstacles.some((one) => one === this.#expected(table, hasNewKey)))
        .flatMap((table) => this.#topicsToName(table))
      return [...new Set(names)].slice(0, MAX_TOPICS)
    }
    const pairs = settings.deletesStale ? [] : [`${DELETES_STALE}=true`]
    const snapshot = snapshotSteps(settings, ...pairs)
    const anew = (...steps: string[]) => [
      ottla('connector', 'stop', settings.name),
      ottla('connector', 'stop', 'SINK'),
      psql('COPY_DATABASE', 'TRUNCATE COPY_TABLE'),
      ottla('connector', 'offsets', 'SINK', '--reset'),
      ...steps,
      ...snapshot,
      ottla('connector', 'resume', 'SINK'),
    ]
    const until = 'a full snapshot has deleted the stale rows, or has begun in a new topic'
    // A topic with the records of others is left as it is.
    if (topicsWith('foreign').length > 0) {
      const follow = ottla('connector', 'update', 'SINK', 'topics=NEW_TOPICS')
      return { remedy: anew(updateStep(settings, 'topic.prefix=NEW_PREFIX'), follow), until }
    }
    const grants = topicsWith('denied').map((topic) =>
      ottla('acl', 'create', '--allow', 'OWNER', '--operation', 'read', '--topic', topic),
    )
    const spoilt = topicsWith('filtered', 'transformed', 'mixed', 'rekeyed', 'cut')
    const steps = spoilt.length === 0 ? snapshot : anew(ottla('topic', 'delete', ...spoilt))
    return { remedy: [...grants, ...steps], until }
  }

  /** Other sources may route to the same topic. Unless a search has ruled that out, the user must. */
  #topicsToName(table: TableName): string[] {
    const own = topicOf(this.settings, table)
    const last = this.#lastObstacleOf(table.oid)
    const isKnown = last === 'mixed' || last === 'denied'
    return this.#topics
      .destinationsOf(own)
      .map((topic) => (topic === own || isKnown ? topic : 'ROUTED_TOPIC_IF_UNSHARED'))
  }

  /** Returns the obstacle that the next snapshot will meet, as far as that is known. */
  #expected(table: TableName, hasNewKey: boolean): string | undefined {
    const last = this.#lastObstacleOf(table.oid)
    if (last === 'foreign') return last
    const listed = this.listed.get(table.oid)
    if (hasNewKey || !listed?.published || this.keys.get(table.oid)?.length === 0) return 'rekeyed'
    const isOfConfig = last === 'filtered' || last === 'transformed'
    return this.obstacleOf(listed) ?? (isOfConfig ? undefined : last)
  }
}
