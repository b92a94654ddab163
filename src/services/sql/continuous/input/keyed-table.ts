import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { quoteName } from '../../engine/quoting.ts'
import type { Source } from '../plan/declare-table.ts'
import { millisSql } from '../plan/json-fields.ts'
import { hasChangeEvents, OWN_PREFIX, type TopicTable } from '../plan/topic-table.ts'
import { LAST_WATERMARK } from '../plan/window-spec.ts'
import type { Workspace } from '../workspace.ts'
import { Batch } from './batch.ts'
import { Feed } from './feed.ts'
import { untilEnd } from './fetcher.ts'
import { KEY_TEXT, KEYLESS_DELETE, type RecordParser } from './record-parser.ts'
import { offsetsAt, type TopicMetadata } from './topic-offsets.ts'

const ORDER = `${OWN_PREFIX}_order`
const IS_DELETED = `${OWN_PREFIX}_is_deleted`
const FROM = `${OWN_PREFIX}_from`
const UNTIL = `${OWN_PREFIX}_until`
const TIMESTAMP = `${OWN_PREFIX}_timestamp`
/** Changes are merged when there are this many, or as many as the table has rows. */
const MERGED_ROWS = 250_000

/** A table with a primary key: the rows of a compacted topic, which streams are joined with. */
export class KeyedTable {
  readonly table: TopicTable
  rowCount = 0
  /** For each partition, the offset before which unreadable records are counted already. */
  counted: number[] = []
  readonly #workspace: Workspace
  readonly #parser: RecordParser
  readonly #name: string
  /** Whether the table's event time is a TIMESTAMPTZ. */
  readonly #hasInstants: boolean
  readonly #versions: readonly string[]
  readonly #columns: string
  #offsets: number[] = []
  #topicId: string | undefined
  #order = 0
  #changes = 0
  #hasTombstones = false

  constructor(
    workspace: Workspace,
    source: Source,
    parser: RecordParser,
    versions: readonly string[],
  ) {
    this.table = source.table
    this.#workspace = workspace
    this.#parser = parser
    this.#name = source.name
    this.#versions = versions
    this.#hasInstants = source.hasInstants
    this.#columns = source.table.columns.map(({ name }) => quoteName(name)).join(', ')
  }

  get warning(): string | undefined {
    return this.#parser.warning
  }

  async create(): Promise<void> {
    const name = this.#name
    await this.#parser.create()
    const convert = this.#hasInstants ? 'flink_from_utc' : ''
    const timeOf = (column: string) =>
      `${convert}(epoch_ms(least(${column}, ${LAST_WATERMARK / 2})::BIGINT))`
    const versions = this.#versions.map(
      (view) => `CREATE VIEW ${view} AS SELECT ${this.#columns}, ${timeOf(FROM)} AS ${view}_from,
        ${timeOf(UNTIL)} AS ${view}_until FROM ${name}_rows WHERE NOT ${IS_DELETED};`,
    )
    await this.#workspace.run(`
      CREATE TABLE ${name}_marks (${ORDER} DOUBLE, ${IS_DELETED} DOUBLE, ${TIMESTAMP} DOUBLE);
      CREATE TABLE ${name}_changes AS ${this.#parsedChanges};
      CREATE TABLE ${name}_rows AS SELECT *, ${FROM} AS ${UNTIL} FROM ${name}_changes;
      ${versions.join('')}
      CREATE VIEW ${name} AS SELECT ${this.#columns} FROM ${name}_rows
        WHERE ${UNTIL} = ${LAST_WATERMARK} AND NOT ${IS_DELETED}`)
  }

  /**
   * Reads the topic to its end. Versions that ended before `keptFromMs` may be forgotten.
   * `unreadable` gets each batch, with those of its problems that are new.
   */
  async catchUp(
    client: KafkaClient,
    metadata: TopicMetadata,
    keptFromMs: number,
    unreadable: (batch: Batch) => Promise<void>,
  ): Promise<void> {
    const { topic } = this.table
    if (this.#topicId !== undefined && this.#topicId !== metadata.topicId) {
      await this.#workspace.run(`TRUNCATE ${this.#name}_rows`)
      ;[this.#offsets, this.counted, this.rowCount] = [[], [], 0]
    }
    this.#topicId = metadata.topicId
    const ends = await offsetsAt(client, topic, metadata.partitionCount, { mode: 'latest-offset' })
    const feeds = ends.map(
      (end, partition) => new Feed({ topic, partition }, this.#offsets[partition] ?? 0, end),
    )
    const maxBytes = this.#workspace.batchBytes
    for await (const _ of untilEnd(client, feeds, { maxBytes })) {
      const batch = new Batch(feeds, maxBytes, true)
      if (batch.count === 0) continue
      await this.#load(batch)
      for (const index of batch.problems.keys()) {
        const { partition = 0, offset = 0 } = batch.records[index] ?? {}
        if (offset < (this.counted[partition] ?? 0)) batch.problems.delete(index)
      }
      await unreadable(batch)
      if (this.#changes > Math.max(MERGED_ROWS, this.rowCount)) await this.#merge(keptFromMs)
    }
    if (this.#changes > 0) await this.#merge(keptFromMs)
    this.#offsets = feeds.map(({ offset }) => offset)
    this.counted = this.#offsets.map((offset, at) => Math.max(offset, this.counted[at] ?? 0))
  }

  /** The query for the parsed batch as changes. A tombstone's time is its record's timestamp. */
  get #parsedChanges(): string {
    const time = quoteName(this.table.watermark?.column ?? '')
    const local = `epoch_ms(flink_from_utc(epoch_ms(${TIMESTAMP}::BIGINT))::TIMESTAMP)`
    const recorded = this.#hasInstants ? TIMESTAMP : `coalesce(try(${local}), ${TIMESTAMP})`
    const from = this.#versions.length > 0 ? `coalesce(${millisSql(time)}, ${recorded})` : ORDER
    return `SELECT ${this.#parser.columns}, ${KEY_TEXT}, ${ORDER}, ${IS_DELETED} = 1 AS ${IS_DELETED}, ${from} AS ${FROM}
      FROM ${this.#parser.parsed} POSITIONAL JOIN ${this.#name}_marks WHERE ${ORDER} >= 0`
  }

  async #load(batch: Batch): Promise<void> {
    await this.#parser.parse(batch)
    const { weights, problems } = batch
    const deleted = weights.map((weight) => (weight < 0 ? 1 : 0))
    if (!hasChangeEvents(this.table)) {
      this.#hasTombstones ||= deleted.includes(1)
      for (const [index, reason] of problems) if (reason === KEYLESS_DELETE) problems.delete(index)
    }
    const orders = weights.map((weight, at) =>
      weight === 0 || problems.has(at) ? -1 : this.#order++,
    )
    await this.#workspace.fill(`${this.#name}_marks`, [orders, deleted, batch.timestamps])
    this.#changes += await this.#workspace.run(
      `INSERT INTO ${this.#name}_changes ${this.#parsedChanges}`,
    )
    await this.#workspace.run(`TRUNCATE ${this.#parser.parsed}`)
  }

  /**
   * A record's key need not contain the primary key. So a tombstone is replaced by a delete of each
   * row that its key wrote, unless another record has replaced that row before the tombstone.
   */
  async #resolveTombstones(): Promise<void> {
    const [changes, deletes] = [`${this.#name}_changes`, `${this.#name}_deletes`]
    const keys = this.table.primaryKey.map(quoteName)
    const written = `(${[`${this.#name}_rows`, changes]
      .map((table) => `SELECT ${keys}, ${KEY_TEXT}, ${ORDER} FROM ${table} WHERE NOT ${IS_DELETED}`)
      .join(' UNION ALL ')})`
    const isKeyed = `${IS_DELETED} AND ${KEY_TEXT} <> '{}'`
    await this.#workspace.run(`
      CREATE OR REPLACE TABLE ${deletes} AS
      SELECT tombstone.* REPLACE (${keys.map((name) => `known.${name} AS ${name}`)})
      FROM ${changes} AS tombstone JOIN (
        SELECT *, lead(${ORDER}, 1, 'Infinity') OVER (PARTITION BY ${keys} ORDER BY ${ORDER}) AS ${UNTIL}
        FROM ${written} SEMI JOIN (
          FROM ${written} WHERE ${KEY_TEXT} IN (SELECT ${KEY_TEXT} FROM ${changes} WHERE ${isKeyed})
        ) USING (${keys})
      ) AS known USING (${KEY_TEXT})
      WHERE ${isKeyed} AND tombstone.${ORDER} BETWEEN known.${ORDER} AND ${UNTIL};
      DELETE FROM ${changes} WHERE ${isKeyed} AND ${KEY_TEXT} IN (SELECT ${KEY_TEXT} FROM ${written});
      INSERT INTO ${changes} FROM ${deletes}`)
  }

  async #merge(keptFromMs: number): Promise<void> {
    const [rows, changes] = [`${this.#name}_rows`, `${this.#name}_changes`]
    const keys = this.table.primaryKey.map(quoteName)
    const key = keys.join(', ')
    if (this.#hasTombstones) await this.#resolveTombstones()
    const isChanged = `EXISTS (SELECT 1 FROM ${changes} AS change
      WHERE ${keys.map((name) => `change.${name} = ${rows}.${name}`).join(' AND ')})`
    const horizon = this.#versions.length > 0 ? keptFromMs : LAST_WATERMARK - 1
    await this.#workspace.run(
      `INSERT INTO ${changes} SELECT * EXCLUDE (${UNTIL}) FROM ${rows} WHERE ${isChanged}`,
    )
    this.rowCount -= await this.#workspace.run(`DELETE FROM ${rows} WHERE ${isChanged}`)
    this.rowCount += await this.#workspace.run(`
      INSERT INTO ${rows}
      SELECT *, lead(${FROM}, 1, ${LAST_WATERMARK}) OVER (PARTITION BY ${key} ORDER BY ${FROM}, ${ORDER}) AS ${UNTIL}
      FROM ${changes}
      QUALIFY ${UNTIL} > ${FROM} AND CASE WHEN ${IS_DELETED} THEN ${FROM} ELSE ${UNTIL} END > ${horizon}`)
    await this.#workspace.run(`TRUNCATE ${changes}`)
    this.#changes = 0
    this.#hasTombstones = false
  }
}
