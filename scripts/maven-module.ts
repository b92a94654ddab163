// Builds deploy/maven/ottla-test.jar, which is committed so that the package is made without Java.
// Run it after each change in deploy/maven: node scripts/maven-module.ts [OPTIONS OF MAVEN]
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

const folder = fileURLToPath(new URL('../deploy/maven', import.meta.url))
export const CHECKSUM_FILE = join(folder, 'ottla-test.sha256')

/** Returns one checksum of the jar and of all that it is built from. */
export function checksumOfModule(): string {
  const sources = readdirSync(join(folder, 'src'), { recursive: true, encoding: 'utf8' })
    .map((path) => `src/${path.replaceAll(sep, '/')}`)
    .filter((path) => /\.java$|\/META-INF\/.*\./.test(path))
  const hash = createHash('sha256')
  for (const path of ['ottla-test.jar', 'pom.xml', ...sources.sort()]) {
    hash.update(`${path}\0`).update(readFileSync(join(folder, path)))
  }
  return `${hash.digest('hex')}\n`
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const build = mkdtempSync(join(tmpdir(), 'ottla-maven-'))
  const options = ['-B', '-q', `-Dottla.build=${build}`, ...process.argv.slice(2)]
  execFileSync('mvn', [...options, 'package'], { cwd: folder, stdio: 'inherit' })
  cpSync(join(build, 'ottla-test-1.0.jar'), join(folder, 'ottla-test.jar'))
  rmSync(build, { recursive: true })
  writeFileSync(CHECKSUM_FILE, checksumOfModule())
}
