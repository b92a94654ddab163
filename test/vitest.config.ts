import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { defaultExclude, defineConfig } from 'vitest/config'
import { filesWithSystemTag, SETS } from './sets.ts'

const NAMES = ['quick', ...Object.keys(SETS)]

/** `test:slow` runs them again, with the services in their own process, as in `ottla serve`. */
const OF_GATEWAYS = ['test/unit/gateways/**/*.test.ts']
/** These start no broker. */
const OF_PARTS = ['**/{json-records,messages,packets,parts,response-order}.test.ts']

/** The mode names one set or several, as in `system,slow`. Without one, all files can be run. */
export default defineConfig(({ mode }) => {
  const chosen = mode === 'test' ? NAMES : mode.split(',')
  const unknown = chosen.find((name) => !NAMES.includes(name))
  if (unknown !== undefined) throw new Error(`there is no set of tests named ${unknown}`)
  const root = fileURLToPath(new URL('..', import.meta.url))
  const project = (name: string, include: string[], exclude: string[], ...setup: string[]) => ({
    root,
    // The page of the console, which only the bundle contains.
    assetsInclude: ['**/*.html'],
    test: {
      name,
      include,
      exclude: [...defaultExclude, ...exclude],
      setupFiles: ['test/setup.ts', ...setup],
      tags: [{ name: 'system', ...(mode === 'quick' && { skip: true }) }],
      testTimeout: 60_000,
      hookTimeout: 60_000,
      // Shorter than the test timeout, so that a failure reports the condition.
      expect: { poll: { timeout: 30_000 } },
      // No state outlives a broker, so test files can share a process. A new process for each file
      // would take a third of the total time.
      isolate: false,
      // Test files share compiled modules.
      fsModuleCache: true,
    },
  })
  const patternsOf = (isWanted: (name: string) => boolean) =>
    Object.entries(SETS).flatMap(([name, patterns]) => (isWanted(name) ? patterns : []))
  const all = chosen.includes('quick')
    ? project(
        'all',
        ['test/**/*.test.ts'],
        patternsOf((name) => !chosen.includes(name)),
      )
    : project(
        'all',
        [
          ...patternsOf((name) => chosen.includes(name)),
          ...(chosen.includes('system') ? filesWithSystemTag() : []),
        ],
        [],
      )
  // `native/register.ts` says why Node loads the sources.
  if (process.argv.includes('run')) {
    const folders = ['src', 'protocol'].map((name) => `${root.replaceAll('\\', '/')}${name}/`)
    const external = folders.map((folder) => new RegExp(`^${folder.replace(/\W/g, '\\$&')}`))
    Object.assign(all.test, { server: { deps: { external } } })
    all.test.setupFiles.unshift('test/native/register.ts')
  }
  const apart = project('services-apart', OF_GATEWAYS, OF_PARTS, 'test/services-apart.ts')
  return {
    root,
    test: {
      // More workers than processors, because some tests wait for other processes or timers.
      maxWorkers: Math.ceil(availableParallelism() * 1.5),
      globalSetup: mode === 'lint' ? [] : ['test/global-setup.ts'],
      ...(mode === 'quick' && { reporters: ['default', './test/quick-reporter.ts'] }),
      projects: mode.includes('slow') ? [all, apart] : [all],
    },
  }
})
