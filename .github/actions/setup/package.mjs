// `find` gives later steps the folder of the built package. Where that is yet to be restored or
// built, it also gives them the key of its cache. `build FOLDER` builds the package there.
import { execSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const SOURCES = ['src', 'protocol', 'tsconfig.json', 'package-lock.json', '.npmrc']
const MANUAL = ['docs', 'README.md', 'CHANGELOG.md']
const INPUTS = [...SOURCES, ...MANUAL, 'scripts', 'package.json', 'deploy/maven']
/** DuckDB and the package that it needs stay beside the build, for SQL. */
const FOR_SQL = /^node_modules\/(@duckdb\/|detect-libc$)/

/** A build writes this file last. */
const isBuilt = (folder) => existsSync(join(folder, 'dist/package.json'))

function filesAt(path) {
  if (!statSync(join(root, path)).isDirectory()) return [path]
  return readdirSync(join(root, path)).flatMap((name) => filesAt(`${path}/${name}`))
}

function find() {
  if (isBuilt(root)) return { folder: root, key: '' }
  const hash = createHash('sha256')
  for (const path of INPUTS.flatMap(filesAt).sort()) {
    hash.update(`${path}\0`).update(readFileSync(join(root, path)))
  }
  // Native packages differ between C libraries.
  const libc = process.report.getReport().header.glibcVersionRuntime ? '-glibc' : ''
  const key = `ottla-${process.platform}-${process.arch}${libc}-${hash.digest('hex').slice(0, 32)}`
  const folder = join(process.env.RUNNER_TEMP, key)
  return { folder, key: isBuilt(folder) ? '' : key }
}

function build(folder) {
  for (const path of INPUTS) cpSync(join(root, path), join(folder, path), { recursive: true })
  const npm = (words) => execSync(`npm ${words}`, { cwd: folder, stdio: 'inherit' })
  // The job's NODE_ENV and settings of npm may omit these.
  npm('ci --ignore-scripts --include=dev --include=optional')
  npm('run build --silent')
  const { packages } = JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8'))
  const tools = Object.keys(packages).filter((path) => packages[path].dev && !FOR_SQL.test(path))
  for (const path of [...tools, ...SOURCES, 'node_modules/.bin']) {
    rmSync(join(folder, path), { recursive: true, force: true })
  }
}

if (process.argv[2] === 'build') {
  build(process.argv[3])
} else {
  const { folder, key } = find()
  appendFileSync(process.env.GITHUB_OUTPUT, `folder=${folder}\nkey=${key}\n`)
}
