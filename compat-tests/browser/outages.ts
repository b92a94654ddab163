import { equal } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'
import { openEveryPage, rowOf, visiting } from './visit.ts'

/** The console of `ottla cluster`, while one node after the other is killed. */
export async function checkOutages(browser: Browser): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-outages-'))
  const start = (...words: string[]) =>
    new Command(process.execPath, [ottlaMain, ...words], { folder })
  const run = async (...words: string[]) => {
    const { code, stdout, stderr } = await start(...words).finish()
    equal(code, 0, stderr)
    return stdout.toString()
  }
  const cluster = start('cluster', '--memory', '--host=127.0.0.1', '--port=0', '--with=console')
  await until('the cluster is ready', () => /^ready/m.test(cluster.printed))
  const [first, second] = JSON.parse(await run('cluster', 'status', '-o', 'json')).nodes
  const create = (...words: string[]) =>
    run('kafka-topics', '--bootstrap-server', first.address, '--create', '--topic', ...words)
  await create('split', '--replica-assignment', '0,1,2')
  await create('strict', '--replica-assignment', '1:2:0', '--config', 'min.insync.replicas=3')
  const url: string = second.services.console
  const sees = async (page: Page, place: string, text: string | RegExp) => {
    await page.goto(`${url}/#/${place}`)
    await page.getByRole('main').getByText(text).first().waitFor()
  }

  await check(
    'restart',
    'the console of a killed node leads to another, which marks the gaps',
    () =>
      visiting(browser, `${first.services.console}/#/brokers`, async (page) => {
        await page.getByText('3 brokers').waitFor()
        await run('cluster', 'kill', '0')
        await page.getByRole('link', { name: new URL(url).host }).click()
        await rowOf(page, first.address).getByText('not available').waitFor()
        await sees(page, 'overview', 'below min.insync.replicas')
        await sees(page, 'topics/strict/partitions', ': below min.insync.replicas')
        await sees(page, 'topics/split?search=a', 'partition 0 of split has no leader')
        await page.getByText('Nothing was found in what could be read.').waitFor()
        await openEveryPage(page, url)
      }),
  )
  await check('restart', 'every page opens without a quorum', () =>
    visiting(browser, url, async (page) => {
      await run('cluster', 'kill', '2')
      await sees(page, 'brokers', 'no contact with a quorum')
      await rowOf(page, 'Broker 2').getByText('not available').waitFor()
      await sees(page, 'groups', 'Groups may be missing')
      await sees(page, 'topics/split/partitions', '2 does not answer')
      equal(await page.getByRole('definition').first().innerText(), '–')
      await openEveryPage(page, url)
    }),
  )
  cluster.child.kill('SIGTERM')
  await cluster.finish()
  rmSync(folder, { recursive: true })
}
