// Builds the releases that versus-release.ts compares with, and finds the best at a figure.
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../compat-tests/runner/checkout.ts'
import { installOnce } from '../compat-tests/runner/toolchains.ts'
import { median } from './measuring.ts'

/** Returns the folder of a release. It is built once, with the packages of its own lock file. */
export function builtRelease(commit: string): string {
  return installOnce(`release-${commit}`, (folder) => {
    const archive = join(folder, 'release.tar')
    execFileSync('git', ['archive', `--output=${archive}`, commit], { cwd: root })
    execFileSync('tar', ['-xf', archive], { cwd: folder })
    rmSync(archive)
    execFileSync('npm', ['ci', '--ignore-scripts', '--no-audit'], { cwd: folder })
    execFileSync('npm', ['run', 'build'], { cwd: folder })
  })
}

/**
 * Takes a figure of each round, for which less is better. Returns the median ratio to the other
 * build that makes it highest. A figure that is missing anywhere gives the ratio NaN.
 */
export function againstBest(
  ours: readonly number[],
  others: readonly (readonly number[])[],
): { own: number; best: number; index: number; ratio: number } {
  const ratios = others.map((theirs) => {
    const ofRounds = ours.map((value, round) => value / theirs[round]!)
    return ofRounds.some(Number.isNaN) ? Number.NaN : median(ofRounds)
  })
  const ratio = Math.max(...ratios)
  const index = ratios.findIndex((each) => Object.is(each, ratio))
  return { own: median(ours), best: median(others[index]!), index, ratio }
}
