// Writes docs/reference/configuration.md from the table of keys.
import { writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { keysPage } from '../src/config/keys-page.ts'

writeFileSync(
  fileURLToPath(new URL('../docs/reference/configuration.md', import.meta.url)),
  keysPage(),
)
