import type { Reporter, TestModule } from 'vitest/node'

const LIMIT_MS = 2_000
const SHOWN_FILES = 5

/** Ends `npm test` with what it has left out, and with the files that slow it down the most. */
export default class QuickReporter implements Reporter {
  onTestRunEnd(files: readonly TestModule[]): void {
    console.log('`npm run test:system` runs the slow tests that this command skips.')
    const slow = files
      .map((file) => ({ path: file.relativeModuleId, ms: file.diagnostic().duration }))
      .filter(({ ms }) => ms > LIMIT_MS)
      .sort((a, b) => b.ms - a.ms)
    if (slow.length > 0) console.log(`Files above the limit of test/sets.ts: ${slow.length}`)
    for (const { path, ms } of slow.slice(0, SHOWN_FILES)) {
      console.log(`${(ms / 1_000).toFixed(1).padStart(6)} s  ${path}`)
    }
  }
}
