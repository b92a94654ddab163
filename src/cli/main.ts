import { dispatch } from './commands/dispatch.ts'

/**
 * Reports an error and exits. The code is imported on demand, since explaining errors needs all of
 * the protocol, which would delay opening the port.
 */
async function fail(error: unknown): Promise<never> {
  const failure = await import('./commands/failure.ts')
  return failure.fail(error)
}

process.on('uncaughtException', fail)
dispatch(process.argv.slice(2)).catch(fail)
