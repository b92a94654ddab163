import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { bundledScript } from '../../base/packages.ts'
import { UsageError } from '../usage-error.ts'

/** A clone has these too, but they are for contributors. */
const NOT_PACKED = /^docs\/(internals|formats)\//

/** Returns the text of each page for users, by its path in the package. */
export function readManual(): Map<string, string> {
  const root = join(dirname(bundledScript('main.js')), '..')
  const docs = join(root, 'docs')
  if (!existsSync(docs)) throw new UsageError(`the manual is missing: there is no folder ${docs}`)
  const paths = readdirSync(docs, { recursive: true, encoding: 'utf8' })
    .map((path) => `docs/${path.replaceAll('\\', '/')}`)
    .concat('README.md', 'CHANGELOG.md')
    .filter((path) => path.endsWith('.md') && !NOT_PACKED.test(path))
    .filter((path) => existsSync(join(root, path)))
  return new Map(paths.map((path) => [path, readFileSync(join(root, path), 'utf8')]))
}
