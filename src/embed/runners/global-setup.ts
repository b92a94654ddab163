import type { StartBrokerOptions } from 'ottla'
import { startAskedProcess } from '../../env/node/process/asked-process.ts'
import { receivedError, type SentError } from '../remote/sent-error.ts'
import { tagged } from '../remote/tagged-json.ts'
import type { SharedBroker } from './shared-broker.ts'

/**
 * Starts the broker of a whole run, and sets its variables. It gets a process of its own, since
 * tests may run in this one and block it. Only a logger of the caller keeps it here.
 */
export async function startForRun(options: StartBrokerOptions = {}): Promise<SharedBroker> {
  const staysHere = typeof options.logger === 'object'
  const start = staysHere ? (await import('./shared-broker.ts')).startSharedBroker : startInChild
  const broker = await start(options)
  Object.assign(process.env, broker.variables)
  return broker
}

/** Closes that broker, prints its report, and fails the run for findings of the check. */
export async function closeAfterRun(broker: SharedBroker, hasPassed: boolean): Promise<void> {
  try {
    const text = await broker.close(hasPassed)
    if (text) process.stderr.write(`${text}\n`)
  } catch (error) {
    // Vitest only prints the error of a teardown, and would exit with 0.
    process.exitCode ||= 1
    throw error
  }
}

async function startInChild(options: StartBrokerOptions): Promise<SharedBroker> {
  const child = startAskedProcess('broker-process.js')
  const ask = async <Result>(question: object) => {
    const { result, error } = await child.ask<{ result: Result; error?: SentError }>(question)
    if (error !== undefined) throw receivedError(error)
    return result
  }
  try {
    return {
      ...(await ask<Omit<SharedBroker, 'close'>>({ options: tagged(options) })),
      close: (hasPassed) => ask<string | undefined>({ hasPassed }).finally(child.release),
    }
  } catch (error) {
    await child.release()
    throw error
  }
}
