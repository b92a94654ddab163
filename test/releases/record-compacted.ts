// npm run build && node test/releases/record-compacted.ts FOLDER
//
// Records a node of this build that has dropped a tombstone of one topic, and trimmed another.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../compat-tests/servers/until.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { archive } from './archives.ts'
import { SERVE, summaryOf } from './compacted.ts'
import { kafkaOf } from './content.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
// Only a node that others can join keeps the ids of epochs, and it needs a fixed port.
const more = '-p 19392 --joinable --set log.cleaner.backoff.ms=100'.split(' ')
const node = new OttlaProcess([...SERVE, ...more], folder)
const kafka = kafkaOf((await node.ready()).addresses)
const [admin, producer] = [kafka.admin(), kafka.producer()]
await Promise.all([admin.connect(), producer.connect()])
const configEntries = Object.entries({
  'cleanup.policy': 'compact',
  'segment.ms': '1',
  'min.cleanable.dirty.ratio': '0',
  'delete.retention.ms': '0',
}).map(([name, value]) => ({ name, value }))
await admin.createTopics({ topics: [{ topic: 'state', configEntries }, { topic: 'trimmed' }] })
const put = (topic: string, key: string, value: string | null) =>
  producer.send({ topic, messages: [{ key, value, partition: 0 }] })
for (const key of ['gone', 'stays']) await put('state', key, '1')
await put('state', 'gone', null)
for (const key of ['a', 'b']) await put('trimmed', key, '1')
await admin.fetchTopicOffsets('trimmed')
await admin.deleteTopicRecords({ topic: 'trimmed', partitions: [{ partition: 0, offset: '1' }] })
await until('the tombstone is dropped', async () => {
  await put('state', 'busy', '1')
  return (summaryOf(folder, 'state')?.compaction?.droppedOffset ?? 0) > 0
})
await Promise.all([admin.disconnect(), producer.disconnect()])
node.process.kill()
await node.end()

archive(process.argv[2] ?? '', 'compacted', folder, ['data'])
rmSync(folder, { recursive: true })
