// What git says about this checkout.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Committed } from './plan.ts'
import { RESULT_FILES } from './results.ts'
import { compatFolder } from './toolchains.ts'

export const root = join(compatFolder, '..')

function gitIn(cwd: string, ...words: string[]): string {
  return execFileSync('git', words, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 28 })
}

const git = (...words: string[]) => gitIn(root, ...words)

export const headCommit = (): string => git('rev-parse', 'HEAD').slice(0, 8)

export const seedOfCommit = (): number => Number.parseInt(headCommit().slice(0, 7), 16)

export const seedsOfCommit = (count: number): number[] =>
  Array.from({ length: count }, (_, at) => seedOfCommit() + at)

/** A recorded pass outlasts a change to any other file: pages, and the results of suites and benchmarks. */
export const isCode = (path: string): boolean =>
  !/^docs\/|\.md$|^(compat-tests|bench)\/[\w-]*results\.json$/.test(path)

/** Returns a hash of the committed code. It does not depend on the history. */
export function codeHash(clone = root): string {
  const entries = gitIn(clone, 'ls-tree', '-r', '-z', 'HEAD').split('\0')
  const code = entries.filter((entry) => isCode(entry.slice(entry.indexOf('\t') + 1)))
  return createHash('sha256').update(code.join('\0')).digest('hex').slice(0, 12)
}

/** Says which installed packages have another version than package-lock.json, if any has. */
export function whyDependenciesAreStale(clone = root): string | undefined {
  const read = (path: string) => JSON.parse(readFileSync(join(clone, path), 'utf8'))
  const locked: Record<string, { version?: string }> = read('package-lock.json').packages
  const stale = Object.keys(locked).filter(
    (folder) =>
      folder.includes('node_modules/') &&
      existsSync(join(clone, folder, 'package.json')) &&
      read(`${folder}/package.json`).version !== locked[folder]!.version,
  )
  if (stale.length === 0) return undefined
  return `run \`npm ci\`, since package-lock.json has other versions of ${stale.join(', ')}`
}

/** Throws if the clone lacks one of the commits. */
export function newestOf(commits: readonly string[]): string {
  return git('rev-list', '--no-walk', ...commits).slice(0, 8)
}

/**
 * Returns the files that differ from a revision, with uncommitted and new ones. A renamed file has
 * both of its paths. Returns undefined if git does not know the revision.
 */
export function changedSince(revision: string): string[] | undefined {
  let commit: string
  try {
    commit = git('rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`).trim()
  } catch {
    return undefined
  }
  const changed = git('diff', '--name-only', '--no-renames', '-z', commit)
  const added = git('ls-files', '--others', '--exclude-standard', '-z')
  return `${changed}${added}`.split('\0').filter((path) => path !== '')
}

/** Reads what a plan depends on. Files that are not committed do not count. */
export function readCommitted(suites: Committed['suites'], clone = root): Committed {
  const ask = (...words: string[]) => gitIn(clone, ...words).trim()
  const ageOf = (commit: string): number | undefined => {
    try {
      // A commit that was rebased away is still in one clone, but in no other.
      ask('merge-base', '--is-ancestor', commit, 'HEAD')
    } catch {
      return undefined
    }
    return Number(ask('rev-list', '--count', `${commit}..HEAD`))
  }
  const results: Committed['results'] = JSON.parse(ask('show', `HEAD:${RESULT_FILES[0]}`))
  const recorded = new Set(Object.values(results).map(({ commit }) => commit))
  const ages = new Map([...recorded].map((commit) => [commit, ageOf(commit)]))
  const count = Math.max(1, ...[...ages.values()].map((age) => age ?? 0))
  // With this order, the commits of a merged branch come before those of main.
  const log = ['log', '--topo-order', `-${count}`, '--format=%x00', '--name-only', '--no-renames']
  const commits = ask(...log)
    .split('\0')
    .slice(1)
  const history = commits.map((files) => files.split('\n').filter((path) => path !== ''))
  return { head: ask('rev-parse', 'HEAD'), suites, results, history, ages }
}
