/** The table with the next offset of each partition. See docs/formats/postgres-sink-format.md. */
import { createHash } from 'node:crypto'
import { type Position, partitionKey } from '../../../../client/topic-partition.ts'
import { ConnectError, RetriableError } from '../../errors.ts'
import type { OpenedPartition, TaskContext } from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { serverErrorOf, sqlStateOf } from '../failures.ts'
import { OFFSETS_TABLE } from './names.ts'
import { inTransaction } from './session.ts'

interface Claim extends Position {
  /** Each start of a task raises the epoch, which fences earlier workers. */
  readonly epoch: string
}

type StoredRow = Readonly<
  Record<'topic' | 'partition' | 'next_offset' | 'offsets_version' | 'epoch', string>
>

const FORMAT = 1

const CREATE = `create table if not exists ${OFFSETS_TABLE} (cluster text, connector text, \
topic text, partition integer, next_offset bigint not null, offsets_version text not null, \
epoch bigint not null, format integer not null, primary key (cluster, connector, topic, partition))`

/** Raises the epochs. A stored offset is kept, unless a user moved it or the topic is new. */
const CLAIM = `
  insert into ${OFFSETS_TABLE} as stored
    (cluster, connector, topic, partition, next_offset, offsets_version, epoch, format)
  select $1, $2, unnest($3::text[]), unnest($4::integer[]), unnest($5::bigint[]),
    unnest($6::text[]), 1, ${FORMAT}
  on conflict (cluster, connector, topic, partition) do update set
    next_offset = case stored.offsets_version
      when excluded.offsets_version then stored.next_offset else excluded.next_offset end,
    offsets_version = excluded.offsets_version,
    epoch = stored.epoch + 1
  returning topic, partition, next_offset, offsets_version, epoch`

const VERSIONS = `
  select topic, partition, offsets_version from ${OFFSETS_TABLE} where (cluster, connector) = ($1, $2)`

const ADVANCE = `
  update ${OFFSETS_TABLE} as stored set next_offset = given.next_offset
  from unnest($3::text[], $4::integer[], $5::bigint[], $6::bigint[], $7::bigint[])
    as given (topic, partition, epoch, expected, next_offset)
  where (stored.cluster, stored.connector) = ($1, $2)
    and (stored.topic, stored.partition) = (given.topic, given.partition)
    and (stored.epoch, stored.next_offset) = (given.epoch, given.expected)`

const UNCHANGED = `
  select from ${OFFSETS_TABLE} where (cluster, connector) = ($1, $2)
    and (topic, partition, epoch, next_offset) in (
      select * from unnest($3::text[], $4::integer[], $5::bigint[], $6::bigint[]))`

const END_HOLDER = `
  select pg_terminate_backend(pid) from pg_locks
  where locktype = 'advisory' and (classid, objid, objsubid) = ($1, $2, 2)
    and pid <> pg_backend_pid()
    and database = (select oid from pg_database where datname = current_database())`

export class Offsets {
  readonly #connection: Connection
  readonly #context: TaskContext
  readonly #owner: readonly [cluster: string, connector: string]
  /** Each transaction holds this advisory lock, by which a successor finds its session. */
  readonly #lock: readonly number[]
  readonly #claims = new Map<string, Claim>()

  constructor(context: TaskContext, connection: Connection) {
    this.#connection = connection
    this.#context = context
    this.#owner = [context.clusterId, context.name]
    const hash = createHash('sha256').update(JSON.stringify(this.#owner)).digest()
    this.#lock = [hash.readUInt32BE(0) >>> 1, hash.readUInt32BE(4) >>> 1]
  }

  /**
   * Fences earlier workers, and resolves to where each partition goes on. `unknown` has those that
   * the table had no offset for, which go on at the committed one. If `checkUnknown` throws for
   * one of them, nothing is claimed.
   */
  async claim(
    partitions: readonly OpenedPartition[],
    committed: readonly Position[],
    checkUnknown: (position: Position) => void,
  ): Promise<{ positions: Position[]; unknown: Position[] }> {
    await this.#endPredecessor()
    await this.#requireTable()
    const offsets = new Map(committed.map((each) => [partitionKey(each), each.offset]))
    const versions = new Map<string, string>()
    const rows = await inTransaction(this.#connection, async () => {
      await this.#takeLock()
      for (const row of await this.#connection.query<StoredRow>(VERSIONS, this.#owner))
        versions.set(keyOf(row), row.offsets_version)
      for (const each of partitions) {
        if (versions.get(partitionKey(each)) === each.offsetsVersion) continue
        const { topic, partition } = each
        checkUnknown({ topic, partition, offset: offsets.get(partitionKey(each)) ?? 0 })
      }
      return this.#connection.query<StoredRow>(CLAIM, [
        ...this.#owner,
        partitions.map(({ topic }) => topic),
        partitions.map(({ partition }) => partition),
        partitions.map((each) => offsets.get(partitionKey(each)) ?? 0),
        partitions.map(({ offsetsVersion }) => offsetsVersion),
      ])
    })
    const positions = rows.map(({ topic, epoch, ...row }) => {
      const position = { topic, partition: Number(row.partition), offset: Number(row.next_offset) }
      this.#claims.set(partitionKey(position), { epoch, ...position })
      return position
    })
    const known = new Set(
      partitions
        .filter((each) => versions.get(partitionKey(each)) === each.offsetsVersion)
        .map(partitionKey),
    )
    return { positions, unknown: positions.filter((each) => !known.has(partitionKey(each))) }
  }

  /**
   * Sets the offsets in the open transaction, if they still are as they were last committed.
   * Rejects with `RetriableError` otherwise: the next start finds out whose the connector is.
   */
  async advance(positions: readonly Position[]): Promise<void> {
    const claims = positions.map((position) => this.#claims.get(partitionKey(position)))
    const [, { rowCount }] = await Promise.all([
      this.#takeLock(),
      this.#connection.run({
        text: ADVANCE,
        values: [
          ...this.#owner,
          positions.map(({ topic }) => topic),
          positions.map(({ partition }) => partition),
          claims.map((claim) => claim?.epoch),
          claims.map((claim) => claim?.offset),
          positions.map(({ offset }) => offset),
        ],
      }),
    ]).catch(orChanged)
    if (rowCount !== positions.length) throw changed()
  }

  /** Rejects like `advance` unless the table has the offsets that were last committed. */
  async verify(): Promise<void> {
    const claims = [...this.#claims.values()]
    if (claims.length === 0) return
    const columns = (['topic', 'partition', 'epoch', 'offset'] as const).map((field) =>
      claims.map((claim) => claim[field]),
    )
    const rows = await this.#connection
      .query(UNCHANGED, [...this.#owner, ...columns])
      .catch(orChanged)
    if (rows.length !== claims.length) throw changed()
  }

  /** Notes that the transaction that has set these offsets is committed. */
  committed(positions: readonly Position[]): void {
    for (const position of positions) {
      const claim = this.#claims.get(partitionKey(position))
      if (claim) this.#claims.set(partitionKey(position), { ...claim, offset: position.offset })
    }
  }

  /** Returns the last committed offsets of these partitions. */
  current(positions: readonly Position[]): Position[] {
    return positions.map((each) => ({
      ...each,
      offset: this.#claims.get(partitionKey(each))?.offset ?? each.offset,
    }))
  }

  #takeLock(): Promise<unknown> {
    return this.#connection.query('select pg_advisory_xact_lock($1, $2)', this.#lock)
  }

  async #endPredecessor(): Promise<void> {
    try {
      const ended = await this.#connection.query(END_HOLDER, this.#lock)
      if (ended.length > 0) this.#context.logger.warn({}, 'ended the session of an earlier worker')
    } catch (error) {
      // The session is another role's. The server ends it when it has been idle for long.
      if (sqlStateOf(error) !== '42501') throw error
    }
  }

  async #requireTable(): Promise<void> {
    const connection = this.#connection
    const [found] = await connection.query(`select to_regclass('${OFFSETS_TABLE}') as name`)
    if (!found?.['name']) await this.#create()
    const [newest] = await connection.query(
      `select max(format) as format from ${OFFSETS_TABLE} where (cluster, connector) = ($1, $2)`,
      this.#owner,
    )
    if (Number(newest?.['format']) > FORMAT) {
      throw new ConnectError(
        `A later version of Ottla has written this connector's rows in ${OFFSETS_TABLE}. Run that version.`,
      )
    }
  }

  async #create(): Promise<void> {
    try {
      await this.#connection.query(CREATE)
    } catch (error) {
      const { code = '', message } = serverErrorOf(error) ?? {}
      // Another sink has just created the table.
      if (['23505', '42P07', '42710'].includes(code)) return
      if (code !== '42501' && code !== '3F000') throw error
      throw new ConnectError(
        `The table for the offsets cannot be created: ${message}. Grant CREATE on a schema of the search path to ${this.#connection.server.user}, or run this and grant SELECT, INSERT and UPDATE on it: ${CREATE}`,
      )
    }
  }
}

function keyOf({ topic, partition }: StoredRow): string {
  return partitionKey({ topic, partition: Number(partition) })
}

function orChanged(error: unknown): never {
  throw sqlStateOf(error) === '42P01' ? changed() : error
}

function changed(): RetriableError {
  return new RetriableError(
    `Another worker, a user or a failover has changed the offsets in ${OFFSETS_TABLE}.`,
  )
}
