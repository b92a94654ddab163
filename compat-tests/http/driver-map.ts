import { deepEqual, equal } from 'node:assert/strict'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Browser } from 'playwright-core'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'

const inRepository = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url))

/** Copies the example to a project of its own, whose package `ottla` is the one under test. */
function copyExample(): string {
  const project = mkdtempSync(join(tmpdir(), 'ottla-driver-map-'))
  cpSync(inRepository('examples/driver-map'), project, { recursive: true })
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  mkdirSync(join(project, 'node_modules'))
  symlinkSync(join(ottlaMain, '../..'), join(project, 'node_modules/ottla'))
  symlinkSync(inRepository('node_modules/kafkajs'), join(project, 'node_modules/kafkajs'))
  return project
}

export async function checkDriverMap(browser: Browser): Promise<void> {
  const project = copyExample()
  // kafkajs causes this warning with any broker.
  const quiet = '--disable-warning=TimeoutNegativeWarning'
  const example = new Command(process.execPath, [quiet, join(project, 'start.js')])
  const page = await browser.newPage()
  const problems: string[] = []
  page.on('pageerror', ({ message }) => problems.push(message))
  page.on('request', (request) => {
    if (!/^(data:|http:\/\/127\.0\.0\.1:)/.test(request.url())) problems.push(request.url())
  })

  await check(
    'consume',
    'the driver map shows moving drivers and their arrival times',
    async () => {
      await page.goto(
        await until('the example runs', () => /http:\S+(?=\n)/.exec(example.printed)?.[0]),
      )
      await page.getByRole('status').getByText('Live').waitFor()
      const times = page.getByRole('listitem').getByText(/^\d+:\d\d$/)
      await until('all drivers have a time', async () => (await times.count()) === 8)
      const place = () => page.locator('.driver').first().getAttribute('style')
      const before = await place()
      await until('a driver moves', async () => (await place()) !== before)
      deepEqual(problems, [])
    },
  )

  await check('security', 'the driver map shows the text of a driver as text', async () => {
    const name = '<img src=x onerror=alert(1)>'
    const gateway = await page.locator('meta[name=gateway]').getAttribute('content')
    const url = `${gateway}/v1/topics/positions/records?key=${encodeURIComponent(name)}`
    const position = { x: 0, y: 0, destination: { name: '<b>home', x: 100, y: 0 } }
    const headers = { 'content-type': 'application/json' }
    await fetch(url, { method: 'POST', headers, body: JSON.stringify(['nonsense', position]) })
    await page.getByRole('listitem').filter({ hasText: name }).getByText('to <b>home').waitFor()
    deepEqual(problems, [])
  })

  await check('restart', 'the driver map stops at Ctrl-C, and its page says so', async () => {
    example.child.kill('SIGINT')
    const { code, stderr } = await example.finish()
    equal(`${code} ${stderr}`, '0 ')
    await page.getByRole('status').getByText('Connecting').waitFor()
  })

  await page.close()
  rmSync(project, { recursive: true })
}
