/** Each record is in one file, although workers are killed and their uploads arrive late. */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { GetObjectCommand, paginateListObjectsV2 } from '@aws-sdk/client-s3'
import { byField } from '../../test/unit/services/connect/files/sink-in-test.ts'
import { check } from '../runner/check.ts'
import { credentials, type Seaweed } from '../servers/seaweed.ts'
import { until } from '../servers/until.ts'
import { HoldingProxy } from '../tiered/holding-proxy.ts'
import { FOR_ORDERS, Orders, PARTITIONS } from './orders.ts'
import { PARQUET, type Site } from './site.ts'

/** So that the last files end, and so that ranges depend on the clock. */
const SCHEDULE = { 'rotate.schedule.interval.ms': '700' }

const inBucket = ({ bucket, endpoint }: Seaweed) => ({
  'store.url': endpoint,
  's3.bucket.name': bucket,
  's3.region': 'us-east-1',
  'aws.access.key.id': credentials.accessKeyId,
  'aws.secret.access.key': credentials.secretAccessKey,
})

export function killBesideFolder(site: Site): Promise<void> {
  return check('restart', 'JSON Lines in a folder has each offset once after a kill', async () => {
    const orders = new Orders(site, 'lines')
    await site.createTopic('lines', PARTITIONS)
    await site.put('lines', {
      'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
      's3.compression.type': 'gzip',
      'flush.size': '7',
      ...FOR_ORDERS,
      ...SCHEDULE,
    })
    await Promise.all([orders.write(1), site.startWorker()])
    await site.stored('lines', 1)
    await orders.write(6)
    await Promise.all([site.killBusyWorker(), orders.write(3)])
    await site.stored('lines', orders.end)
    await site.call('DELETE', '/lines')
    await orders.assertEachOnce(join(site.folder, 'topics/lines'), 'json.gz')
  })
}

export async function killBesideBucket(site: Site, seaweed: Seaweed): Promise<void> {
  const proxy = new HoldingProxy(seaweed.endpoint)
  const config = {
    ...inBucket(seaweed),
    'store.url': await proxy.listen(),
    ...PARQUET,
    ...FOR_ORDERS,
    ...SCHEDULE,
    'store.kafka.keys': 'true',
    'behavior.on.null.values': 'write',
    's3.object.tagging': 'true',
    's3.object.behavior.on.tagging.error': 'fail',
  }
  await check('restart', 'Parquet in S3 has each offset once after late uploads', async () => {
    const orders = new Orders(site, 'orders')
    await site.createTopic('orders', PARTITIONS)
    await orders.write(4)
    const late = []
    for (const flushSize of ['40', '23']) {
      await site.startWorker()
      const held = proxy.hold(/\.parquet/)
      await site.put('orders', { ...config, ...byField('shop.id'), 'flush.size': flushSize })
      await orders.write(3)
      late.push(await held)
      await site.killBusyWorker()
    }
    await site.put('orders', { ...config, 'flush.size': '101', 'parquet.codec': 'none' })
    await orders.write(3)
    await site.stored('orders', orders.end)
    await orders.assertEachOnce(await downloaded(seaweed, join(site.folder, 'before')), 'parquet')
    for (const write of late) assert.equal(await write.release(), 200)
    await orders.assertEachOnce(await downloaded(seaweed, join(site.folder, 'after')), 'parquet')
    await orders.assertEachKeyOnce(join(site.folder, 'after'))
    await site.call('DELETE', '/orders')
  })
  proxy.close()
}

export function makeMistakes(site: Site, seaweed: Seaweed): Promise<void> {
  return check('admin', 'a wrong key or bucket fails the task, and names the setting', async () => {
    const mistakes = [
      ['aws.secret.access.key', 'the secret key is wrong'],
      ['s3.bucket.name', 'the bucket does not exist'],
    ] as const
    for (const [key, cause] of mistakes) {
      const config = { ...inBucket(seaweed), ...PARQUET, 'flush.size': '1', [key]: 'mistaken' }
      await site.put(key, config)
      const { trace = '' } = await until('the task fails', async () => {
        const task = await site.taskOf(key)
        return task?.state === 'FAILED' && task
      })
      assert.ok(trace.includes(cause) && trace.includes(key), trace)
      assert.ok(!trace.includes(config['aws.secret.access.key']), trace)
    }
  })
}

async function downloaded({ client, bucket: Bucket }: Seaweed, folder: string): Promise<string> {
  for await (const page of paginateListObjectsV2({ client }, { Bucket, Prefix: 'topics/' })) {
    for (const { Key = '' } of page.Contents ?? []) {
      const { Body } = await client.send(new GetObjectCommand({ Bucket, Key }))
      mkdirSync(dirname(join(folder, Key)), { recursive: true })
      writeFileSync(join(folder, Key), await Body!.transformToByteArray())
    }
  }
  return folder
}
