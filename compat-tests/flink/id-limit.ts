import { deepEqual, match, ok } from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { BrokerClient } from '../../test/broker-client.ts'
import { check } from '../runner/check.ts'
import { startOttla } from '../servers/ottla.ts'
import { testSettings } from '../servers/server.ts'
import type { FlinkProcess } from './flink-process.ts'
import { forFlink, ottla, paste } from './ottla-sql.ts'
import { Topics } from './topics.ts'

const MAX_IDS = 16
const ROUNDS = 2 * MAX_IDS

/** Jobs commit more transactions than the broker may have transactional ids. */
export async function checkIdLimit(flink: FlinkProcess): Promise<void> {
  const broker = await startOttla({ ...testSettings, 'ottla.transactional.ids.max': `${MAX_IDS}` })
  const servers = broker.address
  const topics = await Topics.of(servers)
  const client = await BrokerClient.connect(Number(servers.split(':')[1]))
  const ids = async () => {
    const listed = await client.send('ListTransactions', 0, {
      stateFilters: [],
      producerIdFilters: [],
    })
    return listed.transactionStates.map(({ transactionalId }) => transactionalId)
  }

  /** Each record waits for the result of the one before, so it gets a transaction of its own. */
  const run = async (name: string, options: string) => {
    const topic = `${name}_input`
    await topics.create(topic)
    const { script, commands } = await forFlink(
      servers,
      name,
      `SET 'execution.checkpointing.interval' = '200 ms';
      CREATE TABLE ${topic} (n INT);
      CREATE TABLE ${name} (n INT PRIMARY KEY NOT ENFORCED) WITH (${options});
      INSERT INTO ${name} SELECT n FROM ${topic};`,
    )
    await paste(commands)
    match((await ottla(servers, 'topic', 'describe', name)).stdout, /cleanup.policy\W+compact/)
    const job = flink.start(script)
    const values = Array.from({ length: ROUNDS }, (_, n) => JSON.stringify({ n }))
    const keys = async () => (await topics.records(name)).map(({ key }) => key)
    const deadline = AbortSignal.timeout(300_000)
    try {
      for (const value of values) {
        await topics.send([{ topic, partition: 0, value }])
        do await Promise.race([job.ended, setTimeout(100, undefined, { signal: deadline })])
        while (!(await keys()).includes(value))
      }
    } finally {
      job.cancel()
    }
    deepEqual(await keys(), values)
  }

  await check('transactions', 'a translated job reuses its transactional ids', async () => {
    await run('pooled', "'format' = 'debezium-json'")
    const used = await ids()
    ok(used.length < MAX_IDS / 2, used.join())
  })
  await check(
    'transactions',
    'a job with a new id for each checkpoint passes the limit',
    async () => {
      await run('counted', "'sink.transaction-naming-strategy' = 'INCREMENTING'")
      const kept = await ids()
      ok(kept.length <= MAX_IDS && !kept.some((id) => id.includes('pooled')), kept.join())
    },
  )
  client.close()
  topics.close()
  await broker.dispose()
}
