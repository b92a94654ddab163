// Real data in every codec through a compacted topic, with the broker and its commands on the Node
// that runs this file.
import { equal, ok } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { BrokerClient } from '../../test/broker-client.ts'
import { compressedCases } from '../../test/hostile/compressed-batches.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { kcat } from '../runner/toolchains.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'

const server = await startOttla({ 'log.cleaner.backoff.ms': '100' })
const at = ['-b', server.address]
const ottla = async (...words: string[]) =>
  (await run(process.execPath, [ottlaMain, ...words, ...at])).stdout

/**
 * The description of each Debian package in one line, behind its name. Some names occur in several
 * versions.
 */
const lines = execFileSync('apt-cache', ['dumpavail'], { encoding: 'utf8', maxBuffer: 1e9 })
  .trim()
  .split(/\n\n+/)
  .map((text) => `${/^Package: (.*)$/m.exec(text)?.[1]}\t${text.replaceAll('\n', '\\n')}\n`)
ok(lines.length > 1_000, 'apt has no list of packages: apt-get update')
/** Every tenth package changes, so that compaction has to rewrite nearly every batch. */
const changes = lines
  .filter((_, index) => index % 10 === 0)
  .map((line) => line.replace('\t', '\t2'))

function compacted(all: readonly string[]): string[] {
  const keyOf = (line: string) => line.slice(0, line.indexOf('\t'))
  const last = new Map(all.map((line, index) => [keyOf(line), index]))
  return all.filter((line, index) => last.get(keyOf(line)) === index)
}

print({ client: 'codecs: kcat and ottla consume', version: `(Node ${process.versions.node})` })

for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
  const topic = `packages-${codec}`
  const format = ['-f', '%k\t%s\\n']
  const produce = (sent: readonly string[]) =>
    run(kcat(), [...at, '-P', '-t', topic, '-K', '\t', '-z', codec], { input: sent.join('') })
  const byKcat = async () => (await run(kcat(), [...at, '-C', '-t', topic, '-e', ...format])).stdout
  const byOttla = () => ottla('consume', topic, '--from', 'start', '-e', ...format)

  await check('compression', `${codec}: the list of packages comes back equal`, async () => {
    await ottla('topic', 'create', topic, '-p', '1', '-c', 'cleanup.policy=compact')
    await produce(lines)
    const sent = Buffer.from(lines.join(''))
    ok((await byKcat()).equals(sent), 'kcat reads something else')
    ok((await byOttla()).equals(sent), 'ottla consume reads something else')
    const dump = [ottlaMain, 'logs', 'dump', '--batches', `${server.dataDirectory}/${topic}-0`]
    const batches = (await run(process.execPath, dump)).stdout.toString()
    equal(new RegExp(`\\b${codec}\\b`).test(batches.replaceAll(topic, '')), codec !== 'none')
  })

  await check('compression', `${codec}: compaction leaves the last of each`, async () => {
    await produce(changes)
    await ottla('config', 'set', '-t', topic, 'segment.ms=1', 'min.cleanable.dirty.ratio=0')
    const last = ['the end\tseals the segment\n']
    await produce(last)
    const left = Buffer.from(compacted([...lines, ...changes, ...last]).join(''))
    await until('the compaction', async () => (await byKcat()).equals(left))
    ok((await byOttla()).equals(left), 'ottla consume reads something else')
    await ottla('topic', 'delete', topic)
  })
}

await check('compression', 'malformed batches are refused, and unusual ones taken', async () => {
  await ottla('topic', 'create', 'cases', '-p', '1')
  const client = await BrokerClient.connect(Number(server.address.split(':')[1]))
  try {
    for (const { name, batch, offsets } of compressedCases()) {
      const topicData = [{ name: 'cases', partitionData: [{ index: 0, records: batch }] }]
      const response = await client.send('Produce', 9, { acks: 1, timeoutMs: 30_000, topicData })
      equal(response.responses[0]?.partitionResponses[0]?.errorCode === 0, offsets > 0, name)
    }
  } finally {
    client.close()
  }
})

await server.dispose()
