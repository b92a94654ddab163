// The least that answers the question of sql-questions.ts: it knows the fields and their types,
// checks nothing, and keeps only partial sums. Arguments: HOST:PORT TOPIC PARTITIONS RECORDS.
import { DuckDBInstance } from '@duckdb/node-api'
import { Reader } from '../../src/client/reader.ts'
import { clusterClient } from '../../test/cluster-client.ts'

const BATCH_RECORDS = 10_000
const COMMA = Buffer.from(',')
const INSERT = `INSERT INTO sums SELECT r.status, count(*), sum(r.cents)
  FROM (
    SELECT unnest(from_json(json, '[{"status":"VARCHAR","cents":"BIGINT"}]')) AS r
    FROM (SELECT $1::VARCHAR AS json)
  ) GROUP BY ALL`

async function main(servers: string, topic: string, partitions: number, records: number) {
  const offline = { autoinstall_known_extensions: 'false', autoload_known_extensions: 'false' }
  const connection = await (await DuckDBInstance.create(':memory:', offline)).connect()
  await connection.run('CREATE TABLE sums (status VARCHAR, n BIGINT, cents BIGINT)')
  const reader = new Reader(await clusterClient(servers), { reset: 'earliest' })
  reader.assign(
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition, offset: 0 })),
  )
  let parts: Buffer[] = []
  let inserting: Promise<unknown> = Promise.resolve()
  for (let count = 0; count < records;) {
    for (const { value } of await reader.next(1_000)) {
      parts.push(COMMA, value!)
      count++
    }
    if (parts.length < 2 * BATCH_RECORDS && count < records) continue
    const json = `[${Buffer.concat(parts).toString('utf8', 1)}]`
    parts = []
    await inserting
    inserting = connection.run(INSERT, [json])
  }
  await inserting
  const total = 'SELECT status, sum(n) AS n, sum(cents) AS cents FROM sums GROUP BY 1 ORDER BY 1'
  const rows = (await connection.runAndReadAll(total)).getRows()
  process.stdout.write(`status,n,cents\n${rows.join('\n')}\n`, () => process.exit(0))
}

const [servers = '', topic = '', partitions, records] = process.argv.slice(2)
// The timers of the client keep no process alive.
setInterval(() => undefined, 1_000)
void main(servers, topic, Number(partitions), Number(records))
