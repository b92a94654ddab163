import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { until } from '../../compat-tests/servers/until.ts'
import { connected } from '../connected.ts'
import { Machine, SEGMENT } from '../unit/broker/log/timed-machine.ts'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import { kafkaOf, linesOf, resume, told } from './content.ts'
import { extractDamaged } from './damaged-wal.ts'
import { nodes } from './deployments.ts'

/** Returns the names of all files below a folder, with one sign for any number. */
function kindsOfFiles(folder: string): string[] {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  const files = entries.filter((entry) => !entry.isDirectory())
  // Compaction leaves these for a while, and every release removes them at its start.
  const lasting = files.filter(({ name }) => !name.endsWith('.deleted'))
  return [...new Set(lasting.map(({ name }) => name.replace(/\d+/g, '#')))]
}

it('format 2 opens whole after a power cut, and a clean stop leaves what format 1 opens', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [ours, former] = [join(folder, 'ours'), join(folder, 'former')]
  for (const each of [ours, former]) mkdirSync(each)
  extract('format-2', 'power-cut', ours)
  extract('557815b5', 'three-nodes', former)
  const ofFormat1 = kindsOfFiles(former)
  const newKinds = () => kindsOfFiles(ours).filter((kind) => !ofFormat1.includes(kind))
  expect(newKinds()).toContain('ottla-#.wal')

  const deployment = await nodes(1, 'SIGTERM')(built, ours)
  onTestFinished(() => deployment.end())
  await resume(deployment)
  const consume = (words: string) => told(deployment, `consume ${words} --from start -e`)
  let committed = ''
  await until('the commit', async () => {
    committed = await consume('payments --committed')
    return committed.includes('resumed')
  })
  expect(committed).toBe('committed\nresumed\n')
  const orders = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
    .map((codec) => linesOf(4, (index) => `Bestellung ${index} für ${codec}`))
    .join('')
  const sorted = (lines: string) => lines.trimEnd().split('\n').sort()
  expect(sorted(await consume('orders payments --uncommitted'))).toEqual(
    sorted(`${orders}committed\naborted\nopen\nresumed\n`),
  )
  const admin = await connected(kafkaOf(deployment.brokers).admin())
  const [ledger] = await admin.fetchOffsets({ groupId: 'ledger', topics: ['orders'] })
  expect(ledger?.partitions.find(({ partition }) => partition === 1)?.offset).toBe('2')
  await admin.disconnect()

  await deployment.end()
  // Earlier releases ignore it.
  expect(newKinds()).toEqual(['log-summary-checkpoint'])
}, 180_000)

it('format 11 opens whole after a stop that kept the write-ahead log, and a power cut', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-11', 'kept-wal', folder)
  expect(kindsOfFiles(folder)).toContain('.ottla-stopped')
  const deployment = await nodes(1, 'SIGTERM')(built, folder)
  onTestFinished(() => deployment.end())
  const consume = (words: string) => told(deployment, `consume ${words} --from start -e`)
  const orders = linesOf(100, (index) => `order ${index}`)
  expect((await consume('orders')).split('\n').sort()).toEqual(orders.split('\n').sort())
  await resume(deployment)
  await until('the commit', async () => (await consume('payments --committed')).includes('resumed'))
  expect(await consume('payments --committed')).toBe('committed\nresumed\n')
}, 180_000)

it.each([
  [11, extractDamaged],
  [12, (folder: string) => extract('format-12', 'damaged-wal', folder)],
])(
  'format %d keeps a damaged write-ahead log, its intact frames and all offsets',
  async (_, fill) => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    fill(folder)
    const deployment = await nodes(1, 'SIGTERM')(built, folder)
    onTestFinished(() => deployment.end())
    const admin = await connected(kafkaOf(deployment.brokers).admin())
    const ends = await admin.fetchTopicOffsets('orders')
    await admin.disconnect()
    expect(ends.reduce((sum, { high }) => sum + Number(high), 0)).toBe(100)
    expect(await told(deployment, 'consume payments --from start -e --uncommitted')).toBe(
      'committed\naborted\nopen\n',
    )
    expect(kindsOfFiles(folder)).toEqual(
      expect.arrayContaining(['ottla-#.wal.damaged-#', 'damaged-offsets-checkpoint']),
    )
  },
  180_000,
)

it('format 15 replays no revoked entry after a power cut, and all others', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  extract('format-15', 'revoked', folder)
  const machine = new Machine(10)
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const source = join(entry.parentPath, entry.name)
    const path = `/${relative(folder, source)}`
    if (entry.isDirectory()) machine.disk.makeDirectory(path)
    else machine.disk.open(path, 'create').writeSync(readFileSync(source), 0)
  }
  await machine.start()
  expect(machine.logs.map(({ logEndOffset }) => logEndOffset)).toEqual([2, ...Array(9).fill(1)])
  expect(machine.disk.readWhole(SEGMENT)!.includes('new')).toBe(true)
})
