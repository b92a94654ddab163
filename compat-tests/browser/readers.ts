import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parse } from 'csv-parse/sync'
import type { Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { libreOffice, python } from '../runner/toolchains.ts'
import { startConsole } from './console-in-browser.ts'
import { fieldOf, press, visiting } from './visit.ts'

/** Other programs read what the console writes: Confluent's deserializers, and LibreOffice. */
const { broker, browser, close } = await startConsole('copies and exports of the web console')
const folder = mkdtempSync(join(tmpdir(), 'ottla-readers-'))

async function confluent(action: 'write' | 'read', format: string): Promise<unknown[]> {
  const script = join(import.meta.dirname, 'confluent_records.py')
  const servers = [broker.bootstrapServers, `${broker.schemaRegistryUrl}`]
  const { stdout } = await run(python(), [script, action, format, ...servers])
  return `${stdout}`.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]))
}

async function produceCopy(page: Page, offset: number, edit?: () => Promise<void>): Promise<void> {
  await press(page, 'Produce a copy')
  await fieldOf(page, 'Value').waitFor()
  await edit?.()
  await press(page, 'Send')
  await page.getByRole('link', { name: `offset ${offset} of partition 0` }).waitFor()
}

for (const format of ['avro', 'protobuf', 'json']) {
  await check('produce', `Confluent's deserializer reads copies in ${format}`, async () => {
    await broker.createTopics([{ name: format, partitions: 1 }])
    await confluent('write', format)
    await visiting(browser, `${broker.consoleUrl}/#/topics/${format}/records/0/0`, async (page) => {
      await produceCopy(page, 1)
      await produceCopy(page, 2, async () => {
        const shown = await fieldOf(page, 'Value').inputValue()
        const edited = shown.replace(/"qty": ?0/, '"qty":7').replace('"NEW"', '"SENT"')
        await fieldOf(page, 'Value').fill(edited)
        await fieldOf(page, 'Key').fill('"second"')
      })
    })
    const original = {
      key: 'first',
      id: '9007199254740993',
      name: 'Renée 😀',
      qty: 0,
      paid: false,
      state: 'NEW',
      tip: null,
    }
    const edited = { ...original, key: 'second', qty: 7, state: 'SENT' }
    deepEqual(await confluent('read', format), [original, original, edited])
  })
}

/** Texts that a spreadsheet must show as they are. */
const PLAIN = [
  ...['Renée', '東京 😀', 'a, b; c', 'say "hi"', 'two\nlines', 'tab\there', 'ends ', '42', '0'],
  ...['{"id":9007199254740993,"name":"Zoë"}', 'order-17', 'x'.repeat(30_000)],
]
/** Texts that it would run or change, and that get an apostrophe. */
const MARKED = [
  ...['=1+1', '=A1', '+4912345', '-5', '@home', "'quoted", ' begins', '007', '1.10', '1e5'],
  ...['1,000', '12345678901234567890', '1-2', '1/2', '2030-01-31', '12:30', '3 PM', 'Jan 5'],
  ...['5%', '$5', '(5)', 'true', '2030-01-31T12:00:00', '#N/A'],
]

/**
 * Opens a file in LibreOffice Calc, and returns its cells as they are shown. The import takes commas,
 * quotes, UTF-8 and English, and has the options that change most: it converts numbers and dates,
 * also in quotes, and evaluates formulas.
 */
async function cellsInCalc(file: string): Promise<string[][]> {
  const saved = join(folder, 'saved')
  await run(libreOffice(), [
    `-env:UserInstallation=${pathToFileURL(join(folder, 'profile'))}`,
    '--headless',
    '--infilter=Text - txt - csv (StarCalc):44,34,76,1,,1033,false,true,false,false,false,0,true',
    ...['--convert-to', 'csv:Text - txt - csv (StarCalc):44,34,76', '--outdir', saved, file],
  ])
  return parse(readFileSync(join(saved, basename(file))), { bom: true })
}

await check('consume', 'LibreOffice opens an export with its texts intact', async () => {
  const texts = [...PLAIN, ...MARKED]
  await broker.createTopics([{ name: 'texts', partitions: 1, configs: { 'retention.ms': -1 } }])
  await broker.produce(
    'texts',
    texts.map((text) => ({
      key: text,
      value: text,
      headers: { note: 'ü, "a"' },
      timestamp: 1_500,
    })),
  )
  const file = join(folder, 'texts.csv')
  await visiting(browser, `${broker.consoleUrl}/#/topics/texts`, async (page) => {
    await press(page, 'Export')
    await fieldOf(page, 'Format').selectOption('csv')
    const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Download')])
    await download.saveAs(file)
  })
  const [head, ...rows] = await cellsInCalc(file)
  deepEqual(head, ['partition', 'offset', 'timestamp', 'key', 'value', 'headers'])
  equal(rows.length, texts.length)
  const [time, headers] = ['1970-01-01T00:00:01.500Z', String.raw`{"note":"ü, \"a\""}`]
  for (const [at, text] of [...PLAIN, ...MARKED.map((each) => `'${each}`)].entries()) {
    deepEqual(rows[at], ['0', `${at}`, time, text, text, headers])
  }
})

await check('consume', 'LibreOffice changes such texts if they lack the apostrophe', async () => {
  const [file, texts] = [join(folder, 'bare.csv'), ['=1+1', '007', '12345678901234567890', '1/2']]
  writeFileSync(file, texts.map((text) => `"${text}"\r\n`).join(''))
  const cells = (await cellsInCalc(file)).flat()
  equal(cells[0], '2')
  for (const text of texts) ok(!cells.includes(text), text)
})

await close()
rmSync(folder, { recursive: true })
