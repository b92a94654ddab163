import { pathToFileURL } from 'node:url'
import { chromium as playwright } from 'playwright-core'
import type { StartOptions } from '../../src/embed/contract/contract.ts'
import { print } from '../runner/check.ts'
import { chromium } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'

/** Starts Chromium, and a broker with a registry and a console that may write, and with `more`. */
export async function startConsole(suite: string, more: StartOptions = {}) {
  const ottla: typeof import('../../src/embed/index.ts') = await import(
    new URL('index.js', pathToFileURL(ottlaMain)).href
  )
  const properties = { 'ottla.console.write': true, ...more.properties }
  const broker = await ottla.startBroker({
    console: true,
    schemaRegistry: true,
    ...more,
    properties,
  })
  const browser = await playwright.launch({ executablePath: chromium(), args: ['--no-sandbox'] })
  print({ client: `${suite} in Chromium`, version: browser.version() })
  const close = async () => {
    await browser.close()
    await broker.close()
  }
  return { broker, browser, close }
}
