// Steps that the console must take alike on every kind of cluster.
import { deepEqual, equal, match } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Admin } from 'kafkajs'
import type { Page } from 'playwright-core'
import { fileSink, produceLines } from '../connect-api/worker.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'
import { fieldOf, press, rowOf } from './visit.ts'

/** Creates a topic with three partitions, and leaves its page open with one record. */
export async function createAndProduce(page: Page, url: string, topic: string): Promise<void> {
  await page.goto(`${url}/#/topics`)
  await press(page, 'Create a topic')
  await fieldOf(page, 'Name').fill(topic)
  await fieldOf(page, 'Partitions').fill('3')
  await press(page, 'Create')
  await page.getByText('No records here.').waitFor()
  await produce(page, 'first')
}

/** Produces a record on the open page of a topic, and waits until the list has it. */
export async function produce(page: Page, key: string): Promise<void> {
  await press(page, 'Produce')
  await fieldOf(page, 'Key').fill(key)
  await press(page, 'Send')
  await rowOf(page, key).waitFor()
}

/** Moves a group to the end of a topic with three partitions, which skips this many records. */
export async function resetToEnd(page: Page, url: string, groupId: string, skipped: number) {
  await page.goto(`${url}/#/groups`)
  await page.getByRole('link', { name: groupId, exact: true }).click()
  await press(page, 'Reset offsets')
  await fieldOf(page, 'Move to').selectOption('latest')
  await press(page, 'Preview')
  await page.getByText(`skip ${skipped}`, { exact: true }).waitFor()
  await press(page, 'Reset 3 offsets')
  await page.getByText('are reset.').waitFor()
}

/** Creates the sink `lake`, which writes three records of the topic `lines` to files. */
export async function startSink(address: string, connectUrl: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-lake-'))
  await produceLines(address)
  const url = `${connectUrl}/connectors/lake/config`
  const headers = { 'content-type': 'application/json' }
  const body = JSON.stringify(fileSink(folder))
  equal((await fetch(url, { method: 'PUT', headers, body })).status, 201)
  return { remove: () => rmSync(folder, { recursive: true }) }
}

/** Requires that neither the console, nor the commands, nor a stock client changes that sink's group. */
export async function requireSinkGuarded(page: Page, url: string, address: string, admin: Admin) {
  const groupId = 'connect-lake'
  const committed = async () => {
    const [topic] = await admin.fetchOffsets({ groupId, topics: ['lines'] })
    return topic?.partitions.reduce((sum, { offset }) => sum + Math.max(0, Number(offset)), 0)
  }
  await until('the sink has stored its records', async () => (await committed()) === 3)
  await page.goto(`${url}/#/groups/${groupId}`)
  await page.getByText('Stable').waitFor()
  await page.getByRole('link', { name: 'lake', exact: true }).waitFor()
  await press(page, 'Delete')
  await press(page, 'Delete')
  await page.getByRole('alert').getByText('has members').waitFor()
  await page.keyboard.press('Escape')
  const ofKafka = `kafka-consumer-groups --bootstrap-server ${address} --group ${groupId}`
  for (const [words, refusal] of [
    [
      `group seek ${groupId} --to start -b ${address}`,
      /has 1 member: pause the connector lake first/,
    ],
    [`group delete ${groupId} -b ${address}`, /not empty/],
    [`${ofKafka} --delete-offsets --topic lines`, /subscribed/],
  ] as const) {
    const command = new Command(process.execPath, [ottlaMain, ...words.split(' ')])
    const { stdout, stderr } = await command.finish()
    match(`${stdout}${stderr}`, refusal)
  }
  const [deletion] = await Promise.allSettled([admin.deleteGroups([groupId])])
  deepEqual([deletion.status, await committed()], ['rejected', 3])
}
