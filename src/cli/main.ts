import { dispatch } from './commands/dispatch.ts'

/**
 * Imported on demand: explaining errors takes all of the protocol, which would delay opening the
 * port.
 */
async function fail(error: unknown): Promise<never> {
  const failure = await import('./commands/failure.ts')
  return failure.fail(error)
}

process.on('uncaughtException', fail)
dispatch(process.argv.slice(2)).catch(fail)
