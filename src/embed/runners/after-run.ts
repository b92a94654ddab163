import type { EmbeddedBroker } from 'ottla'

/**
 * Closes the broker of a whole run. Prints what `like` and chaos did, in short if the tests are
 * known to have passed, and fails the run for findings of the check.
 */
export async function closeAfterRun(broker: EmbeddedBroker, hasPassed: boolean): Promise<void> {
  const text = hasPassed ? broker.chaos()?.summary : broker.explain()
  try {
    await broker.close()
  } catch (error) {
    // Vitest only prints the error of a teardown, and would exit with 0.
    process.exitCode ||= 1
    throw error
  }
  if (text) process.stderr.write(`${text}\n`)
}
