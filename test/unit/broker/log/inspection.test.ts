import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { logsCommand } from '../../../../src/cli/logs/command.ts'
import { type LogsCommand, parseLogs } from '../../../../src/cli/logs/options.ts'
import { styleFor } from '../../../../src/cli/style.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeDisk } from '../../../../src/env/node/disk/disk.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { batchesIn, batchOf, readAll, TOPIC_ID, testEnv, topicConfig, turn } from './harness.ts'

const FIRST = '/data/t-0/00000000000000000000'
const settings = topicConfig({ 'segment.bytes': '2000', 'index.interval.bytes': '200' })

/** A data directory after a clean shutdown: 30 batches of 2 records in several segments. */
class Directory {
  readonly disk = new SimulatedDisk({ seed: 3 })
  readonly #env = testEnv(this.disk)
  #logs: LogManager | undefined

  async open(): Promise<Log> {
    const config = new BrokerConfig()
    this.#logs = await LogManager.open({
      env: this.#env,
      config,
      directories: ['/data'],
      nodeId: 1,
    })
    return this.#logs.create('t', 0, TOPIC_ID, {
      config: () => settings,
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
    })
  }

  async close(): Promise<void> {
    await this.#logs?.close()
  }

  static async filled(): Promise<Directory> {
    const directory = new Directory()
    const log = await directory.open()
    for (let index = 0; index < 30; index++) {
      const producer = { producerId: 4, producerEpoch: 0, baseSequence: 2 * index }
      log.append(batchOf([`${index} ${'-'.repeat(60)}`, 'second'], producer), 'client', 1)
      await turn()
    }
    await log.flush()
    await directory.close()
    return directory
  }

  async run(command: LogsCommand): Promise<{ code: number; text: string }> {
    let text = ''
    const write = async (more: string) => {
      text += more
    }
    const code = await logsCommand(command, { disk: this.disk, style: styleFor(false), write })
    return { code, text }
  }

  verify() {
    return this.run({ name: 'logs verify', paths: ['/data'], deep: true })
  }

  repair(giveUpDamaged = false) {
    return this.run({ name: 'logs repair', paths: ['/data'], giveUpDamaged })
  }
}

async function offsets(log: Log): Promise<number[]> {
  return (await readAll(log)).map(({ baseOffset }) => baseOffset)
}

const evenUpTo = (end: number) => Array.from({ length: end / 2 }, (_, index) => 2 * index)

describe('ottla logs', () => {
  it('finds no problems in an undamaged log', async () => {
    const directory = await Directory.filled()
    const { code, text } = await directory.verify()
    expect(text).toMatch(/^1 partition checked, 4\.\d+ kB read: no records lost\n$/)
    expect(code).toBe(0)
    expect((await directory.repair()).text).toContain('0 repairs done, 0 left')
  })

  it('takes the file of a segment, on a real disk', async () => {
    const { disk: simulated } = await Directory.filled()
    const folder = join(mkdtempSync(join(tmpdir(), 'ottla-logs-')), 't-0')
    onTestFinished(() => rmSync(dirname(folder), { recursive: true }))
    mkdirSync(folder)
    const names = simulated.list('/data/t-0').map(({ name }) => name)
    for (const name of names) {
      writeFileSync(join(folder, name), simulated.readWhole(`/data/t-0/${name}`) ?? '')
    }
    const run = async (verb: string, name = '') => {
      let text = ''
      const write = async (more: string) => {
        text += more
      }
      const world = { disk: new NodeDisk(), style: styleFor(false), write }
      return { code: await logsCommand(parseLogs([verb, join(folder, name)]), world), text }
    }
    const [, second] = names.filter((name) => name.endsWith('.log'))
    expect((await run('dump', second)).text.match(/\d+\.log/g)).toEqual([second])
    expect(await run('verify', second)).toEqual({
      code: 0,
      text: expect.stringContaining('no records lost'),
    })
    await expect(run('verify', `${'7'.padStart(20, '0')}.log`)).rejects.toThrow('there is no file')
  })

  it('finds no problems in a partition without records, and no partition where there is none', async () => {
    const directory = new Directory()
    await directory.open()
    await directory.close()
    const verify = (path: string) =>
      directory.run({ name: 'logs verify', paths: [path], deep: false })
    const { code, text } = await verify('/data/t-0')
    expect(text).toBe('1 partition checked, 0 B read: no records lost\n')
    expect(code).toBe(0)
    await expect(verify('/data/t-1')).rejects.toThrow('there are no partitions in /data/t-1')
  })

  it('reports the records of a damaged batch, and removes it only on request', async () => {
    const directory = await Directory.filled()
    // A bit in the third batch.
    directory.disk.flipBit(`${FIRST}.log`, 2 * 181 + 100, 3)
    const { code, text } = await directory.verify()
    expect(code).toBe(1)
    expect(text).toContain('LOST     00000000000000000000.log: offsets 4 to 5 cannot be read')
    const before = directory.disk.readWhole(`${FIRST}.log`)
    const left = await directory.repair()
    expect(left.code).toBe(1)
    expect(directory.disk.readWhole(`${FIRST}.log`)).toEqual(before)

    const { text: done, code: doneCode } = await directory.repair(true)
    expect(doneCode).toBe(0)
    const kept = /moved to (\S+)/.exec(done)?.[1]
    const position = Number(kept?.split('-').at(-1))
    const damaged = directory.disk.readWhole(`/data/t-0/${kept}`) ?? Buffer.alloc(0)
    expect(damaged.length).toBeGreaterThan(150)
    expect(damaged).toEqual(before?.subarray(position, position + damaged.length))
    expect((await directory.verify()).code).toBe(0)
    const log = await directory.open()
    expect(await offsets(log)).toEqual(evenUpTo(60).filter((offset) => offset !== 4))
    expect(log.logEndOffset).toBe(60)
  })

  it('rebuilds damaged indexes, epochs and snapshots', async () => {
    const directory = await Directory.filled()
    const { disk } = directory
    const files = ['.index', '.timeindex'].map((suffix) => FIRST + suffix)
    for (const file of files) disk.flipBit(file, 5, 1)
    const epochs = '/data/t-0/leader-epoch-checkpoint'
    const epochsBefore = disk.readWhole(epochs)
    await disk.replaceWhole(epochs, Buffer.from('0\n7\n'))
    const snapshot = disk.files().find((name) => name.endsWith('.snapshot')) ?? ''
    disk.flipBit(snapshot, 20, 1)
    expect(await directory.verify()).toMatchObject({
      code: 1,
      text: expect.stringContaining('no records lost, 4 files to rebuild'),
    })
    expect((await directory.repair()).code).toBe(0)
    expect(disk.readWhole(epochs)).toEqual(epochsBefore)
    expect((await directory.verify()).code).toBe(0)
    expect(await offsets(await directory.open())).toEqual(evenUpTo(60))
  })

  it('accepts the indexes that Kafka allocates in full', async () => {
    const directory = await Directory.filled()
    const { disk } = directory
    for (const suffix of ['.index', '.timeindex']) {
      const content = disk.readWhole(FIRST + suffix) ?? Buffer.alloc(0)
      expect(content.length).toBeGreaterThan(0)
      await disk.replaceWhole(FIRST + suffix, Buffer.concat([content, Buffer.alloc(24_000)]))
    }
    expect(await directory.verify()).toMatchObject({ code: 0 })
  })

  it('reports a missing segment and a truncated one', async () => {
    const directory = await Directory.filled()
    const { disk } = directory
    const logs = disk.files().filter((name) => name.endsWith('.log'))
    const [, second = '', third = ''] = logs
    const from = Number.parseInt(second.slice(-24), 10)
    const to = Number.parseInt(third.slice(-24), 10)
    await disk.remove(second)
    const last = logs.at(-1) ?? ''
    disk.open(last, 'existing').truncate(disk.sizeOf(last) - 10)
    const { text } = await directory.verify()
    expect(text).toContain(`offsets ${from} to ${to - 1} cannot be read: they are missing`)
    expect(text).toContain('offsets 58 to 59 cannot be read')
    expect(text).not.toContain('repair rebuilds')
    // The lost offsets are not reused.
    expect((await directory.repair(true)).text).toContain('the next record gets offset 60')
    const log = await directory.open()
    const { baseOffset } = log.append(batchOf(['next']), 'client', 1)
    expect(baseOffset).toBe(60)
    await log.flush()
    const slice = await log.read(58, 100_000, 61, true)
    // An empty batch takes consumers to the end.
    expect(batchesIn(slice.chunks).map((batch) => batch.baseOffset)).toEqual([59, 60])
  })

  it('does not report an incomplete write as a loss', async () => {
    const directory = await Directory.filled()
    const last = directory.disk.files().findLast((name) => name.endsWith('.log')) ?? ''
    const file = directory.disk.open(last, 'existing')
    file.writeSync(batchOf(['half of it'], { baseOffset: 60 }).subarray(0, 70), file.sizeBytes())
    const { code, text } = await directory.verify()
    expect(text).toContain(
      'the last 70 bytes are an incomplete batch: a write that was interrupted',
    )
    expect(code).toBe(0)
  })

  it('refuses to repair the logs of a running broker', async () => {
    const directory = await Directory.filled()
    await directory.open()
    await expect(directory.repair()).rejects.toThrow('in use')
  })
})
