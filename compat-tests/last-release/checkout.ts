// A copy of the last release in which today's package has replaced that of the release.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { builtRelease } from '../../bench/releases.ts'
import { RELEASES } from '../../test/releases/archives.ts'
import { newestOf, root } from '../runner/checkout.ts'
import { ToolchainMissing, toolsFolder } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'

export function lastRelease(): string {
  return newestRelease(RELEASES)
}

function newestRelease(releases: readonly string[]): string {
  try {
    return newestOf(releases)
  } catch {
    throw new ToolchainMissing(
      'this clone lacks the commits of the releases: git fetch --unshallow',
    )
  }
}

function unpack(commit: string, folder: string): void {
  const archive = join(folder, 'release.tar')
  execFileSync('git', ['archive', `--output=${archive}`, commit], { cwd: root })
  execFileSync('tar', ['-xf', archive], { cwd: folder })
}

export function lastReleaseMain(): string {
  return join(builtRelease(lastRelease()), 'dist/main.js')
}

/** Returns the program of the release before the last one, which today's nodes refuse. */
export function olderReleaseMain(): string {
  const last = lastRelease()
  return join(builtRelease(newestRelease(RELEASES.filter((it) => it !== last))), 'dist/main.js')
}

/** Returns the folder of the copy, which is removed when this process ends. */
export function releaseWithTodaysPackage(commit: string): string {
  const folder = mkdtempSync(join(tmpdir(), `ottla-${commit}-`))
  process.on('exit', () => rmSync(folder, { recursive: true }))
  unpack(commit, folder)
  symlinkSync(join(builtRelease(commit), 'node_modules'), join(folder, 'node_modules'))
  symlinkSync(toolsFolder, join(folder, 'compat-tests/.tools'))
  execFileSync('npm', ['run', 'generate'], { cwd: folder })

  const today = join(ottlaMain, '../..')
  const manifest = JSON.parse(readFileSync(join(today, 'package.json'), 'utf8'))
  // The suites of a release may pack with scripts, which would replace today's build.
  manifest.scripts.prepare = undefined
  manifest.scripts.prepack = undefined
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest))
  // Other suites are writing to the cache.
  const filter = (path: string) => !path.endsWith('.compile-cache')
  for (const name of manifest.files.filter((each: string) => !each.startsWith('!'))) {
    rmSync(join(folder, name), { recursive: true, force: true })
    cpSync(join(today, name), join(folder, name), { recursive: true, filter })
  }
  return folder
}
