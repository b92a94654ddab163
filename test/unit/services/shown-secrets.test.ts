/** The places besides connectors that show a config. Those are in connect/secrets.test.ts. */
import { expect, it, onTestFinished } from 'vitest'
import { describeConfigs, ResourceType } from '../../../src/client/configs.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { ANYBODY } from '../../../src/http/listener-security.ts'
import { descriptionOf } from '../../../src/services/jobs/description.ts'
import type { Job } from '../../../src/services/jobs/job.ts'
import { queryDataFor } from '../../../src/services/sql/query-data.ts'
import { clusterClient } from '../../cluster-client.ts'

it("a broker's config has no login of a URL", async () => {
  const name = 'ottla.connect.schema.registry.url'
  const broker = await startBroker({ properties: { [name]: 'http://ann:hunter2@127.0.0.1:1' } })
  const client = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => broker.close().finally(() => client.close()))
  const [node] = await client.nodes()
  const [entries] = await describeConfigs(client, [
    { type: ResourceType.broker, name: `${node?.id}` },
  ])
  expect(entries?.find((it) => it.name === name)?.value).toBe('http://[hidden]@127.0.0.1:1')
})

it("a script's passwords are only for those who may change the query", () => {
  const sql = "CREATE TABLE t (a INT) WITH ('properties.sasl.jaas.config' = 'hunter2')"
  const job: Job = {
    ...{ id: 'a', name: 'q', wanted: 'running', generation: 1, creator: null, definition: { sql } },
    ...{ createdAt: 0, changedAt: 0, reads: [], writes: [], groups: [] },
  }
  const shownTo = (may: boolean) =>
    queryDataFor({ ...ANYBODY, may: () => may }, descriptionOf(job, undefined, 0)).sql
  expect([true, false].map(shownTo)).toEqual([sql, sql.replace('hunter2', '[hidden]')])
})
