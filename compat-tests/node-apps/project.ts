// A project in a temporary folder, with the packed package, the clients and the test runners.
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pack } from '../../test/package/pack.ts'
import { Command, run } from '../runner/command.ts'
import { platformaticModules } from '../runner/toolchains.ts'
import { nodeAppModules } from './toolchain.ts'

const RUN_MS = 480_000

export interface TestResult {
  readonly fullName: string
  readonly status: string
  readonly failureMessages: readonly string[]
}

const top = mkdtempSync(join(tmpdir(), 'ottla-node-apps-'))
process.on('exit', () => rmSync(top, { recursive: true }))
export const project = join(top, 'project')
const modules = nodeAppModules()
const installed = join(project, 'node_modules/ottla')
symlinkSync(modules, join(top, 'node_modules'))
mkdirSync(installed, { recursive: true })
symlinkSync(
  join(platformaticModules(), '@platformatic'),
  join(project, 'node_modules/@platformatic'),
)
await run('tar', ['-xzf', await pack(top), '--strip-components=1', '-C', installed])
cpSync(join(import.meta.dirname, 'project'), project, { recursive: true })
writeFileSync(join(project, 'package.json'), '{}')

export const vitest = [
  join(modules, 'vitest/vitest.mjs'),
  'run',
  '--reporter=default',
  '--reporter=json',
]

/** Platformatic's client and NestJS are ES modules, which Jest loads only with this flag. */
export const jestFor = (app: string) => [
  ...(/^(platformatic|nestjs)/.test(app) ? ['--experimental-vm-modules'] : []),
  ...[join(modules, 'jest/bin/jest.js'), '--json'],
]

export const ottlaRun = (options: string) => [
  ...[join(installed, 'dist/main.js'), 'run', ...options.split(' '), '--', process.execPath],
]

/** Runs a test runner with one of the applications of `project/apps.cjs`, and reads its report. */
export async function runTests(words: readonly string[], app: string, folder = project) {
  const report = join(mkdtempSync(join(top, 'report-')), 'report.json')
  const options = { folder, environment: { APP: app }, isGroup: true }
  const command = new Command(process.execPath, [...words, `--outputFile=${report}`], options)
  const { code, stderr } = await command.finish(RUN_MS)
  if (code !== 0) process.stderr.write(stderr)
  const files: { assertionResults: TestResult[] }[] = JSON.parse(
    readFileSync(report, 'utf8'),
  ).testResults
  return { code, stderr, tests: files.flatMap(({ assertionResults }) => assertionResults) }
}
