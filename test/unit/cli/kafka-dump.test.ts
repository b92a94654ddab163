import { expect, it } from 'vitest'
import { logsCommand } from '../../../src/cli/logs/command.ts'
import { KafkaDump } from '../../../src/cli/logs/kafka-dump.ts'
import { parseKafkaDumpLog } from '../../../src/cli/logs/options.ts'
import { Output } from '../../../src/cli/logs/output.ts'
import { styleFor } from '../../../src/cli/style.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { HOST } from '../../host.ts'
import { freePort, startNode } from '../../start-node.ts'

it('--cluster-metadata-decoder prints the records of the metadata log', async () => {
  const disk = new MemoryDisk()
  const port = await freePort()
  await startNode(
    {
      'node.id': '1',
      listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${HOST}:${port}`,
      'controller.quorum.voters': `1@${HOST}:${port}`,
    },
    { disk },
  )
  const file = '/data/__cluster_metadata-0/00000000000000000000.log'
  const command = parseKafkaDumpLog(['--cluster-metadata-decoder', '--files', file])
  if (command.name !== 'kafka-dump-log') throw new Error(command.name)
  let text = ''
  const out = new Output(async (more) => {
    text += more
  })
  await new KafkaDump(disk, command.options, out).run()
  await out.flush()
  expect(text).toMatch(
    /payload: \{"type":"FeatureLevelRecord","name":"metadata.version","level":25\}/,
  )
})

it('prints wrong index entries and unknown files to standard error, as Kafka does', async () => {
  const disk = new MemoryDisk()
  const base = `/${'0'.repeat(20)}`
  disk.open(`${base}.log`, 'create').close()
  await disk.replaceWhole(`${base}.index`, Buffer.from('0000000700000009', 'hex'))
  const command = parseKafkaDumpLog(['--files', `${base}.index,${base}.snapshot.tmp`])
  const [output, errors] = [[], []]
  await logsCommand(command, {
    disk,
    style: styleFor(false),
    write: async (text) => void output.push(text),
    writeError: async (text) => void errors.push(text),
  })
  expect({ output: output.join(''), errors: errors.join('') }).toEqual({
    output: `Dumping ${base}.index\noffset: 7 position: 9\nDumping ${base}.snapshot.tmp\n`,
    errors: `Ignoring unknown file ${base}.snapshot.tmp\nMismatches in :${base}.index\n  Index offset: 7, no batch at position 9\n`,
  })
})
