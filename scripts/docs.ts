// Writes the pages of docs/reference that come from the tables of keys, commands and APIs, and
// from the library's types. Also writes the version wherever a page or the chart names it, and
// the recorded results of benchmarks and suites.
import { writeFileSync } from 'node:fs'
import { apisPage } from './apis-page.ts'
import { writeBenchmarks } from './benchmarks-page.ts'
import { cliPage } from './cli-page.ts'
import { COMPATIBILITY_PAGE, compatibilityPage } from './compatibility-page.ts'
import { keysPage } from './keys-page.ts'
import { libraryPage } from './library-page.ts'
import { outdatedMentions } from './version-mentions.ts'

const pages = {
  'configuration.md': keysPage(),
  'cli.md': await cliPage(),
  'apis.md': apisPage(),
  'library.md': libraryPage(),
}
for (const [name, text] of Object.entries(pages)) {
  writeFileSync(new URL(`../docs/reference/${name}`, import.meta.url), text)
}
for (const { path, text } of outdatedMentions()) {
  writeFileSync(new URL(`../${path}`, import.meta.url), text)
}
writeFileSync(COMPATIBILITY_PAGE, compatibilityPage())
writeBenchmarks()
