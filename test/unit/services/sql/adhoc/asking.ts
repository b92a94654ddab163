import { afterAll, beforeAll } from 'vitest'
import type { Json } from '../../../../../src/base/json/json.ts'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { type EmbeddedBroker, startBroker } from '../../../../../src/embed/index.ts'
import { Session, type SessionOptions } from '../../../../../src/services/sql/adhoc/session.ts'
import { normalizedSql } from '../../../../../src/services/sql/engine/normalized-sql.ts'
import { statementsOf } from '../../../../../src/services/sql/engine/tokens.ts'
import { plainValue } from '../../../../../src/services/sql/engine/values.ts'
import { clusterClient } from '../../../../cluster-client.ts'

export interface Answer {
  readonly types: Record<string, string>
  readonly rows: Json[][]
  readonly notices: string[]
  /** How many offsets were read. */
  readonly read: number
}

/** A broker and a session for the tests of the current suite. */
export class Asking {
  broker!: EmbeddedBroker
  client!: KafkaClient
  session!: Session

  constructor(options: SessionOptions = {}) {
    beforeAll(async () => {
      this.broker = await startBroker()
      this.client = await clusterClient(this.broker.bootstrapServers, { timeoutMs: 30_000 })
      this.session = await Session.open(this.client, options)
    })
    afterAll(async () => {
      this.session.close()
      this.client.close()
      await this.broker.close()
    })
  }

  /** Resolves to the answer to the last statement. */
  async ask(sql: string, signal?: AbortSignal): Promise<Answer> {
    let answer = { types: {}, rows: [] as Json[][], notices: [] as string[], read: 0 }
    for (const statement of statementsOf(normalizedSql(sql))) {
      answer = { types: {}, rows: [], notices: [], read: 0 }
      await this.session.run(
        statement,
        {
          columns(columns) {
            answer.types = Object.fromEntries(columns.map(({ name, type }) => [name, type]))
          },
          rows: (rows) => void answer.rows.push(...rows.map((row) => row.map(plainValue))),
        },
        {
          signal,
          onNotice: (text) => answer.notices.push(text),
          onProgress({ read }) {
            answer.read = read
          },
        },
      )
    }
    return answer
  }

  async rows(sql: string): Promise<Json[][]> {
    return (await this.ask(sql)).rows
  }
}
