// What git says about this checkout.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { compatFolder } from './toolchains.ts'

export const root = join(compatFolder, '..')

function git(...words: string[]): string {
  return execFileSync('git', words, { cwd: root, encoding: 'utf8', stdio: 'pipe' })
}

export const headCommit = (): string => git('rev-parse', 'HEAD').slice(0, 8)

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
