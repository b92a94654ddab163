import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { installDocTools } from './doc-tools.ts'

/** Returns docs/reference/library.md, which TypeDoc makes from the types in `dist`. */
export function libraryPage(): string {
  const out = mkdtempSync(join(tmpdir(), 'ottla-typedoc-'))
  try {
    const typedoc = ['node_modules/typedoc/bin/typedoc', '--out', out]
    execFileSync(process.execPath, typedoc, { cwd: installDocTools(), stdio: 'inherit' })
    return readFileSync(join(out, 'README.md'), 'utf8')
  } finally {
    rmSync(out, { recursive: true, force: true })
  }
}
