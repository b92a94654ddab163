// A copy of the last release in which today's package has replaced that of the release.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RELEASES } from '../../test/releases/archives.ts'
import { newestOf, root } from '../runner/checkout.ts'
import { installOnce, ToolchainMissing, toolsFolder } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'

export function lastRelease(): string {
  try {
    return newestOf(RELEASES)
  } catch {
    throw new ToolchainMissing(
      'this clone lacks the commits of the releases: git fetch --unshallow',
    )
  }
}

/** Writes the files of a commit into a folder, which borrows the packages of this checkout. */
function unpack(commit: string, folder: string): void {
  const archive = join(folder, 'release.tar')
  execFileSync('git', ['archive', `--output=${archive}`, commit], { cwd: root })
  execFileSync('tar', ['-xf', archive], { cwd: folder })
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
}

/** Returns the program of the last release, which it builds on first use. */
export function lastReleaseMain(): string {
  const commit = lastRelease()
  const folder = installOnce(`ottla-${commit}`, (target) => {
    unpack(commit, target)
    execFileSync('npm', ['run', 'build'], { cwd: target })
    rmSync(join(target, 'node_modules'))
  })
  return join(folder, 'dist/main.js')
}

/** Returns the folder of the copy, which is removed when this process ends. */
export function releaseWithTodaysPackage(commit: string): string {
  const folder = mkdtempSync(join(tmpdir(), `ottla-${commit}-`))
  process.on('exit', () => rmSync(folder, { recursive: true }))
  unpack(commit, folder)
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
