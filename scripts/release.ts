// npm run release [-- --push REMOTE] [--allow-stale]
// Makes the release of the commit that is checked out: the packed file and its checksum in release/,
// and the tag release-VERSION, whose commit has the built package and the GitHub action. It refuses
// if the tier `release` has not passed on this code, unless it has --allow-stale.
import { execFileSync, execSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { codeHash, whyDependenciesAreStale } from '../compat-tests/runner/checkout.ts'
import { hasPassedOn, RESULT_FILES, type Recorded } from '../compat-tests/runner/results.ts'
import { suites } from '../compat-tests/runner/suites.ts'

const ACTION = '.github/actions/setup'
const OUTPUT = 'release'
/** Installers build a package from git if it has scripts, and warn of those of a packed file. */
const FOR_BUILDING = ['scripts', 'devDependencies', 'overrides', 'allowScripts', 'imports']
const BUILD_SCRIPT = 'scripts/entries/prepare.js'

const manifest = JSON.parse(readFileSync('package.json', 'utf8'))
const sourceTag = `v${manifest.version}`
const builtTag = `release-${manifest.version}`

function git(args: readonly string[], variables: Record<string, string> = {}): string {
  const env = { ...process.env, ...variables }
  return execFileSync('git', args, { env, encoding: 'utf8', stdio: ['ignore', 'pipe', 2] }).trim()
}

function npm(words: string, cwd = '.'): string {
  return execSync(`npm ${words}`, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 2] }).trim()
}

function requireTaggedCommit(): void {
  const changes = git(['status', '--porcelain'])
  if (changes !== '') throw new Error(`these changes are not committed:\n${changes}`)
  if (git(['tag', '--points-at', 'HEAD', '--list', sourceTag]) === '') {
    throw new Error(`package.json has ${manifest.version}, but HEAD lacks the tag ${sourceTag}`)
  }
}

function requirePassedTier(allowsStale: boolean): void {
  const names = suites.filter(({ tier }) => tier === 'release').map(({ name }) => name)
  const results: Record<string, Recorded> = JSON.parse(readFileSync(RESULT_FILES[0], 'utf8'))
  const code = codeHash(process.cwd())
  const stale = names.filter((name) => !hasPassedOn(code, results[name]))
  for (const name of names.filter((each) => !stale.includes(each))) {
    const [failure] = results[name]!.failures ?? []
    if (failure) console.error(`${name} passed at a second try, after: ${failure}`)
  }
  if (stale.length === 0) return
  const count = `${stale.length} of the ${names.length} suites of the tier release have no pass on this code`
  console.error(`${count}: ${stale.join(', ')}`)
  if (allowsStale) return
  throw new Error(
    'run `.ci/run --tier release`, commit the results and move the tag, or go on with --allow-stale',
  )
}

/** Copies what `npm pack` would pack, without what only a build needs. */
function copyPackage(folder: string): void {
  const [packed] = Object.values<{ files: { path: string }[] }>(
    JSON.parse(npm('pack --dry-run --json --ignore-scripts')),
  )
  for (const { path } of packed!.files) {
    if (path !== BUILD_SCRIPT) cpSync(path, join(folder, path))
  }
  const released = { ...manifest }
  for (const field of FOR_BUILDING) delete released[field]
  // npm accepts provenance only for a package that names the repository of the workflow.
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env
  if (server && repository) {
    released.repository = { type: 'git', url: `git+${server}/${repository}.git` }
  }
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(released, null, 2)}\n`)
}

/**
 * Commits the folder without a parent, so that neither history contains the other. Names and dates
 * are those of HEAD, so a repeated release has the same commit.
 */
function commitFolder(folder: string, index: string): string {
  const head = git(['log', '-1', '--no-show-signature', '--format=%H%n%cn%n%ce%n%cI'])
  const [source, name = '', email = '', date = ''] = head.split('\n')
  const variables: Record<string, string> = { GIT_INDEX_FILE: index, GIT_WORK_TREE: folder }
  for (const role of ['GIT_AUTHOR', 'GIT_COMMITTER']) {
    variables[`${role}_NAME`] = name
    variables[`${role}_EMAIL`] = email
    variables[`${role}_DATE`] = date
  }
  git(['-c', 'core.autocrlf=false', 'add', '--all', '--force'], variables)
  const message = `Ottla ${manifest.version}, built from ${source}`
  return git(['commit-tree', '-m', message, git(['write-tree'], variables)], variables)
}

function tagOnce(commit: string): void {
  const tagged = git(['tag', '--list', '--format=%(objectname)', builtTag])
  if (tagged === '') git(['update-ref', `refs/tags/${builtTag}`, commit])
  else if (tagged !== commit) throw new Error(`the tag ${builtTag} exists, with other contents`)
}

/** Returns the path of the packed file. `sha256sum --check` reads the file beside it. */
function packWithChecksum(folder: string): string {
  const name = npm('pack --silent', folder)
  const packed = readFileSync(join(folder, name))
  rmSync(OUTPUT, { recursive: true, force: true })
  mkdirSync(OUTPUT)
  writeFileSync(join(OUTPUT, name), packed)
  const checksum = createHash('sha256').update(packed).digest('hex')
  writeFileSync(join(OUTPUT, `${name}.sha256`), `${checksum}  ${name}\n`)
  return join(OUTPUT, name)
}

const work = mkdtempSync(join(tmpdir(), 'ottla-release-'))
try {
  const { push: remote, 'allow-stale': allowsStale } = parseArgs({
    options: { push: { type: 'string' }, 'allow-stale': { type: 'boolean', default: false } },
  }).values
  requireTaggedCommit()
  requirePassedTier(allowsStale)
  const problem = whyDependenciesAreStale(process.cwd())
  if (problem !== undefined) throw new Error(problem)
  console.log(`building ${sourceTag}`)
  npm('run build --silent')
  const folder = join(work, 'package')
  copyPackage(folder)
  cpSync(ACTION, join(folder, ACTION), { recursive: true })
  tagOnce(commitFolder(folder, join(work, 'index')))
  console.log(`made ${packWithChecksum(folder)}, its checksum, and the tag ${builtTag}`)
  if (remote !== undefined) {
    git(['push', '--quiet', remote, `refs/tags/${builtTag}`])
    console.log(`pushed ${builtTag} to ${remote}`)
  }
} catch (error) {
  console.error(`release: ${error instanceof Error ? error.message : error}`)
  process.exitCode = 1
} finally {
  rmSync(work, { recursive: true })
}
