import pg from 'pg'
import type { Clock, Timer } from '../../../../env/env.ts'
import { RetriableError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import type { SourceContext } from './context.ts'
import { CopyReader } from './copy-reader.ts'
import { decode, lsnText, type Message, statusUpdate } from './pgoutput.ts'
import type { Settings } from './settings.ts'

const STATUS_INTERVAL_MS = 1_000
const URGENT_MS = 5
const SHORTEST_INTERVAL_MS = 20
/** With this warning, PostgreSQL 18 skips changes from a time without the publication. */
const SKIPPED_PUBLICATION = '55000'

interface Source extends Partial<Pick<SourceContext, 'history'>> {
  readonly settings: Settings
  readonly clock: Clock
}

/** The stream of a slot. Status updates keep it alive while nobody takes its messages. */
export class Replication {
  readonly #source: Source
  readonly #connection: Connection
  readonly #reader: CopyReader<Message>
  #storedLsn = 0
  #timer: Timer | undefined

  private constructor(source: Source, connection: Connection, lsn: number) {
    this.#source = source
    this.#connection = connection
    const { slot, publication } = source.settings
    const names = pg.escapeLiteral(pg.escapeIdentifier(publication))
    const options = `proto_version '1', publication_names ${names}`
    const command = `START_REPLICATION SLOT "${slot}" LOGICAL ${lsnText(lsn)} (${options})`
    connection.client.connection.once('replicationStart', () => this.#tick())
    connection.client.on('notice', ({ code }) => {
      if (code === SKIPPED_PUBLICATION) source.history?.gaps.note('interrupted')
    })
    connection.client.once('end', () => this.#timer?.cancel())
    this.#reader = new CopyReader(connection, command, (bytes) => {
      const message = decode(bytes)
      if (message?.kind === 'keepalive' && message.wantsAnswer) this.#sendStatus(false)
      return message
    })
  }

  /** Resolves once the slot streams. Transactions that have committed before `lsn` are left out. */
  static async start(source: Source, connection: Connection, lsn: number): Promise<Replication> {
    const replication = new Replication(source, connection, lsn)
    await replication.#reader.ready()
    return replication
  }

  /** Resolves to messages or a keepalive within a second, or within milliseconds if `isUrgent`. */
  async take(most: number, isUrgent: boolean): Promise<Message[]> {
    const ask = () => this.#sendStatus(true)
    const timer = isUrgent ? this.#source.clock.after(URGENT_MS, ask) : undefined
    const messages = await this.#reader.take(most).finally(() => timer?.cancel())
    if (messages === undefined) throw new RetriableError('PostgreSQL has ended the replication')
    return messages
  }

  /** Lets the server remove the log before `lsn`. */
  acknowledge(lsn: number): void {
    if (lsn <= this.#storedLsn) return
    this.#storedLsn = lsn
    this.#sendStatus(false)
  }

  #tick(): void {
    this.#sendStatus(true)
    const { clock, settings } = this.#source
    const wantedMs = Math.min(settings.heartbeatMs || STATUS_INTERVAL_MS, STATUS_INTERVAL_MS)
    this.#timer = clock.after(Math.max(wantedMs, SHORTEST_INTERVAL_MS), () => this.#tick())
  }

  #sendStatus(wantsAnswer: boolean): void {
    const { stream } = this.#connection.client.connection
    if (!stream.writable) return
    const status = statusUpdate(this.#storedLsn, this.#source.clock.now(), wantsAnswer)
    stream.write(Buffer.concat([Buffer.from([0x64, 0, 0, 0, 4 + status.length]), status]))
  }
}
