import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  root: fileURLToPath(new URL('..', import.meta.url)),
  // The page of the console, which only the bundle contains.
  assetsInclude: ['**/*.html'],
  test: {
    include: ['test/**/*.test.ts'],
    globalSetup: ['test/global-setup.ts'],
    setupFiles: ['test/setup.ts'],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // Shorter than the test timeout, so that a failure reports the condition.
    expect: { poll: { timeout: 30_000 } },
    // More workers than processors, because some tests wait for other processes or timers.
    maxWorkers: Math.ceil(availableParallelism() * 1.5),
    // No state outlives a broker, so test files can share a process. A new process for each file
    // would take a third of the total time.
    isolate: false,
    // Test files share compiled modules.
    experimental: { fsModuleCache: true },
  },
})
