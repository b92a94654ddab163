import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import type { BrokerContext } from '../../../../src/broker/api/request-context.ts'
import {
  remoteReadFamilies,
  tieredFamilies,
} from '../../../../src/broker/metrics/tiered-families.ts'
import { BATCH_BYTES, TieredCluster } from './tiered-cluster.ts'

it('the metrics are those of the manual, and show how far uploads are behind', async () => {
  const cluster = await TieredCluster.with([1])
  await cluster.write(4)
  await cluster.untilLocalStart(3)
  expect(await cluster.letters()).toBe('aaaa')
  cluster.bucket.outage = 'fail'
  await cluster.write(6)
  await cluster.settle()
  // The other modules are not used.
  const context = { replicas: cluster.node(1).process.replicas } as BrokerContext
  const values = Object.fromEntries(
    [...tieredFamilies(context), ...remoteReadFamilies(context)].map(({ name, samples }) => [
      name.replace('kafka_server_brokertopicmetrics', '…'),
      [...samples][0]?.value,
    ]),
  )
  const page = new URL('../../../../docs/operating/tiered-storage.md', import.meta.url)
  const [, table = ''] = readFileSync(page, 'utf8').split('## Metrics')
  expect(Object.keys(values)).toEqual(table.match(/(?<=^\| `)[^`]+/gm))
  expect(values).toMatchObject({
    '…_remotecopylagbytes': 6 * BATCH_BYTES,
    '…_remotecopylagsegments': 2,
    '…_remotelogsizebytes': 3 * BATCH_BYTES,
    '…_remotecopybytes_total': 3 * BATCH_BYTES,
    '…_remotecopyerrors_total': 3,
    ottla_remote_failing_partitions: 1,
    '…_remotefetchbytes_total': 3 * BATCH_BYTES,
    '…_remotefetchrequests_total': 1,
    '…_remotefetcherrors_total': 0,
    ottla_remote_fetch_cache_bytes: 65_536,
  })
  expect(values['ottla_remote_copy_lag_seconds']).toBeGreaterThanOrEqual(3)
})

it('a topic has no size before the bucket has answered, and no lag without uploads', async () => {
  const cluster = await TieredCluster.with([1])
  await cluster.write(4)
  await cluster.untilLocalStart(3)
  const countOf = (suffix: string) => {
    const context = { replicas: cluster.node(1).process.replicas } as BrokerContext
    return [...tieredFamilies(context).find(({ name }) => name.endsWith(suffix))!.samples].length
  }
  cluster.bucket.outage = 'fail'
  await cluster.restart(1)
  await cluster.until(() => countOf('copy_lag_bytes') === 1, 'it leads again')
  expect(countOf('remotelogsizebytes')).toBe(0)
  cluster.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' })
  await cluster.until(() => countOf('copy_lag_bytes') === 0, 'the lag is gone')
})
