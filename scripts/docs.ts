// Writes the pages of docs/reference that come from the tables of keys, commands and APIs.
import { writeFileSync } from 'node:fs'
import { keysPage } from '../src/config/keys-page.ts'
import { apisPage } from './apis-page.ts'
import { cliPage } from './cli-page.ts'

const pages = { 'configuration.md': keysPage(), 'cli.md': await cliPage(), 'apis.md': apisPage() }
for (const [name, text] of Object.entries(pages)) {
  writeFileSync(new URL(`../docs/reference/${name}`, import.meta.url), text)
}
