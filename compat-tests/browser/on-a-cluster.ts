// The console of `ottla cluster`, while its nodes are killed and restarted.
import { equal } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import type { Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { createAndProduce, produce, requireSinkGuarded, resetToEnd, startSink } from './everyday.ts'
import { requireGoodLooks } from './looks.ts'
import { launch, openEveryPage, rowOf, visiting } from './visit.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-console-cluster-'))
const start = (words: string) =>
  new Command(process.execPath, [ottlaMain, ...words.split(' ')], { folder })

async function run(words: string): Promise<string> {
  const { code, stdout, stderr } = await start(words).finish()
  equal(code, 0, stderr)
  return stdout.toString()
}

const cluster = start('cluster --host=127.0.0.1 --port=0 --with=console,connect --write')
await until('the cluster is ready', () => /^ready/m.test(cluster.printed))
const { nodes } = JSON.parse(await run('cluster status -o json'))
const { address, services } = nodes[1]
const url: string = services.console
const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin()
const browser = await launch('the console of a cluster')
const sink = await startSink(address, services.connect)

function scene(test: string, act: (page: Page) => Promise<void>): Promise<void> {
  const patiently = (page: Page) => {
    page.setDefaultTimeout(timeoutMs)
    return act(page)
  }
  return check('restart', test, () => visiting(browser, url, patiently))
}

const untilWhole = (page: Page) => page.getByRole('banner').getByText('3 brokers').waitFor()

await scene('an open list follows its topic while a leader is killed', async (page) => {
  await createAndProduce(page, url, 'orders')
  await run('cluster kill 0')
  await page.getByRole('banner').getByText('not in sync').waitFor()
  for (const partition of [0, 1, 2]) {
    await run(`produce orders -b ${address} --partition ${partition} -k after-${partition} -v v`)
    await rowOf(page, `after-${partition}`).waitFor()
  }
  await produce(page, 'by-the-page')
  equal(await rowOf(page, 'first').count(), 1)
})

await scene('a group is reset while a node is down', async (page) => {
  await run(`group seek billing -b ${address} -t orders -p 0 --to start`)
  await resetToEnd(page, url, 'billing', 5)
})

await scene(
  'Brokers links to the partitions that lack a replica, until it is back',
  async (page) => {
    await page.goto(`${url}/#/brokers`)
    await rowOf(page, 'Broker 0').getByText('not available').waitFor()
    const row = rowOf(page, 'orders-2')
    await row.getByRole('cell', { name: '0', exact: true }).waitFor()
    await requireGoodLooks(page, 'lacking')
    await row.getByRole('link').click()
    await rowOf(page, 'Partition 2').waitFor()
    await page.goBack()
    await row.waitFor()
    await run('cluster restart 0')
    await untilWhole(page)
    await page.getByText('Partitions that lack a replica').waitFor({ state: 'detached' })
  },
)

await scene(
  'an open page outlasts a crash of its own node, and a restart of the next',
  async (page) => {
    await page.goto(`${url}/#/topics/orders`)
    await rowOf(page, 'by-the-page').waitFor()
    await run('cluster kill 1')
    await page.getByText('The node of this console does not answer.').waitFor()
    await run(`produce orders -b ${nodes[0].address} -k meanwhile -v v`)
    await run('cluster restart 1')
    await rowOf(page, 'meanwhile').waitFor()
    await untilWhole(page)
    await run('cluster restart 2')
    await untilWhole(page)
    await produce(page, 'at-last')
    equal(await rowOf(page, 'after-').count(), 3)
    equal(await page.getByRole('alert').count(), 0)
    await openEveryPage(page, url)
  },
)

await scene('the group of a sink is guarded after every node has been away', async (page) => {
  await requireSinkGuarded(page, url, address, admin)
  await page.goto(`${url}/#/connectors`)
  await rowOf(page, 'lake').getByRole('cell', { name: '3', exact: true }).waitFor()
})

await browser.close()
await admin.disconnect()
await cluster.end()
sink.remove()
rmSync(folder, { recursive: true })
