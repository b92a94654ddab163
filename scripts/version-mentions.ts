// package.json holds the version. `npm run docs` copies it into the files that have to spell it out.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))
const read = (path: string) => readFileSync(join(root, path), 'utf8')

/** Matches the version in the name of the packed file, a built tag, a pushed image, and in the Helm chart. */
const MENTION =
  /(?<=\bottla-|\brelease-|example\.com\/ottla:|^version: |^appVersion: )\d+\.\d+\.\d+/gm

/** Returns the files that name another version, each with its corrected text. */
export function outdatedMentions(): { readonly path: string; readonly text: string }[] {
  const { version } = JSON.parse(read('package.json'))
  const paths = ['README.md', 'docs/*.md', 'examples/*.md', 'examples/*.yml', 'deploy/*/Chart.yaml']
  return execFileSync('git', ['ls-files', ...paths], { cwd: root, encoding: 'utf8' })
    .split('\n')
    .filter((path) => path !== '')
    .map((path) => ({ path, text: read(path).replace(MENTION, version) }))
    .filter(({ path, text }) => text !== read(path))
}
