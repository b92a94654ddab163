import { expect, it, onTestFinished } from 'vitest'
import { listOffsets, OffsetTime } from '../../../src/client/offsets.ts'
import { scan } from '../../../src/services/console/record-scan.ts'
import { clusterClient } from '../../cluster-client.ts'
import { startReceiver } from '../../receiver.ts'
import { S3Server } from '../../s3-server.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { numbers, openStream } from '../../unit/gateways/events/clients.ts'
import { startGateway } from '../../unit/gateways/gateway.ts'
import { visitorOf } from '../../unit/services/console/visitor.ts'

const COUNT = 6
const ALL = numbers(COUNT)
const soon = <Value>(read: () => Value) => expect.poll(read, { interval: 20, timeout: 60_000 })

/** Starts a broker whose topic `old` is in a bucket that answers no read before `release`. */
async function withHangingBucket() {
  const s3 = await S3Server.start()
  const gateway = await startGateway({
    console: true,
    properties: {
      'ottla.remote.storage.url': 's3://bucket/old',
      'ottla.remote.storage.endpoint': s3.endpoint,
      'ottla.remote.storage.access.key.id': 'key',
      'ottla.remote.storage.secret.access.key': 's3cret',
      'remote.log.manager.task.interval.ms': 20,
      'log.retention.check.interval.ms': 20,
      'log.initial.task.delay.ms': 0,
      'remote.fetch.max.wait.ms': 50,
    },
  })
  onTestFinished(() => gateway.close())
  const { broker, client } = gateway
  const configs = { 'remote.storage.enable': true, 'local.retention.ms': 1 }
  await broker.createTopics([{ name: 'old', partitions: 1, configs }])
  const question = { topic: 'old', partition: 0, time: OffsetTime.earliestLocal }
  for (const values of [ALL.slice(0, 3), ALL.slice(3)]) {
    await broker.produce('old', values.map(String))
    await soon(async () => (await listOffsets(client, [question]))[0]?.offset).toBe(values[2]! + 1)
  }
  const held: (() => void)[] = []
  s3.intercept = ({ headers }, response) => {
    return headers.range !== undefined && held.push(() => response.destroy()) > 0
  }
  const release = () => {
    s3.intercept = () => false
    for (const drop of held) drop()
  }
  return { release, ...gateway }
}

it('every reader of the product waits for a bucket that hangs, and then gets all', async () => {
  const { broker, url, call, release } = await withHangingBucket()
  const receiver = await startReceiver()
  onTestFinished(() => receiver.close())
  const hook = receiver.hook()
  await broker.subscriptions.create({ name: 'hook', topic: 'old', url: hook.url, from: 'start' })
  const stream = await openStream(`${url}/v1/topics/old/events?from=start`)
  const web = visitorOf(`${broker.consoleUrl}`)
  const printed = async (...words: string[]) => {
    const { stdout, stderr } = await tool([...words, '-b', broker.bootstrapServers])
    return (stdout.match(/^\d+$/gm) ?? [stderr]).map(Number)
  }
  const offsetsOf = (records: readonly { offset: number }[]) => records.map(({ offset }) => offset)
  const reading = {
    consume: printed('consume', 'old', '--from', 'start', '--exit'),
    sql: printed('sql', 'select "offset" from old order by 1', '-o', 'csv'),
    embedded: broker.records('old').then(offsetsOf),
    page: web.get('topics/old/records?from=oldest').then(({ records }) => offsetsOf(records)),
    export: web
      .open('topics/old/export?format=jsonl')
      .then((response) => response.text())
      .then((text) => offsetsOf(JSON.parse(`[${text.trim().split('\n')}]`))),
  }
  // Meanwhile each of the others gets empty answers.
  const path = '/topics/old/partitions/0/records?offset=0&timeout='
  expect((await call('GET', `${path}1000`)).json).toEqual([])
  release()
  for (const [name, offsets] of Object.entries(reading)) expect(await offsets, name).toEqual(ALL)
  await soon(stream.values).toEqual(ALL)
  expect(stream.noticed('gap')).toEqual([])
  await soon(() => hook.values().toSorted()).toEqual(ALL)
  expect((await call('GET', `${path}30000`)).json).toMatchObject(ALL.map((offset) => ({ offset })))
})

it('a scan of the console does not take a bucket that hangs for a shorter log', async () => {
  const { broker } = await withHangingBucket()
  const impatient = await clusterClient(broker.bootstrapServers, { timeoutMs: 0 })
  onTestFinished(() => impatient.close())
  const scanned = scan(impatient, 'old', [{ partition: 0, start: 0, end: COUNT }])
  await expect(scanned.next()).rejects.toThrow('bucket')
})
