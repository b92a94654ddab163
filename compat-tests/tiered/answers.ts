// The same calls of the Java client on tiered topics give the same answers in Ottla and in Kafka.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { kafkaJava } from '../java/kafka-java.ts'
import { type Area, check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import type { BrokerProcess } from '../servers/broker-process.ts'
import { startOttla } from '../servers/ottla.ts'
import type { Seaweed } from '../servers/seaweed.ts'
import { type Settings, testSettings } from '../servers/server.ts'
import { startTieredKafka } from '../servers/tiered-kafka.ts'

export const eagerTiering: Settings = {
  'remote.log.manager.task.interval.ms': '200',
  'log.retention.check.interval.ms': '200',
  'log.initial.task.delay.ms': '100',
}
const SETTINGS = {
  ...testSettings,
  ...eagerTiering,
  'group.share.min.heartbeat.interval.ms': '300',
  'group.share.heartbeat.interval.ms': '300',
}

const SUBJECTS: readonly (readonly [string, Area, string])[] = [
  ['new-configs', 'admin', 'configs of new topics'],
  ['changed-configs', 'admin', 'described and changed configs'],
  ['offsets', 'offsets', 'offsets, look-ups by time and reads in both tiers'],
  ['deleted-records', 'admin', 'DeleteRecords'],
  ['retention', 'admin', 'retention by size and by time'],
  ['disabling', 'admin', 'disabling, deleting and enabling again'],
  ['transactions', 'transactions', 'read_committed'],
  ['share-group', 'groups', 'a share group'],
]

/** All records are in the past, so that a retention of 1 ms covers them. */
const firstMs = Date.now() - 600_000

async function answersOf(starting: Promise<BrokerProcess>): Promise<string[]> {
  const server = await starting
  try {
    const program = [join(compatFolder, 'tiered/Answers.java'), server.address, String(firstMs)]
    const { stdout } = await run('java', [...kafkaJava(), ...program], { deadlineMs: 180_000 })
    return stdout.toString().split('\n')
  } catch (error) {
    throw new Error(`${server.kind}: ${error}\n${server.log()}`)
  } finally {
    await server.dispose()
  }
}

export async function answersOfKafka(): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'kafka-store-'))
  try {
    return await answersOf(startTieredKafka(folder, SETTINGS))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

export async function compareAnswers(seaweed: Seaweed, ofKafka: readonly string[]): Promise<void> {
  const ofOttla = await answersOf(startOttla({ ...SETTINGS, ...seaweed.settingsFor('answers') }))
  for (const [subject, area, what] of SUBJECTS) {
    await check(area, `the answers of Kafka: ${what}`, async () => {
      assert.notDeepEqual(about(subject, ofKafka), [])
      assert.deepEqual(about(subject, ofOttla), about(subject, ofKafka))
    })
  }
  // Kafka looks at local segments only.
  await check('offsets', 'the record with the largest time is found in the bucket', async () => {
    const found = about('largest-time', ofOttla).map((line) => line.split('\t')[2])
    assert.deepEqual(found, Array(2).fill('11 at 99000 in epoch 0'))
  })
}

function about(subject: string, lines: readonly string[]): string[] {
  return lines.filter((line) => line.startsWith(`${subject}\t`)).sort()
}
