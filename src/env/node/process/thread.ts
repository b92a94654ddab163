import type { Worker } from 'node:worker_threads'
import type { StartThread } from '../../env.ts'
import { warn } from '../terminal/warning.ts'
import { variablesOfChild } from './variables.ts'

/** Loads the module on first use: most brokers never start a thread, and it takes 0.4 MB. */
export const workerThreads = () => process.getBuiltinModule('node:worker_threads')

/** Returns a function that starts threads with this script. They do not keep the process alive. */
export function threadsOf(script: string): StartThread {
  return (heard, failed) => {
    const worker = new (workerThreads().Worker)(script, { env: variablesOfChild() })
    let isEnded = false
    // Only the first failure is reported: 'exit' follows 'error', and by then the owner may have
    // started another thread.
    const fail = (error: Error) => {
      if (!isEnded) failed(error)
      isEnded = true
    }
    worker.on('message', heard)
    worker.on('error', fail)
    worker.on('exit', (code) => fail(new Error(`the thread of ${script} ended with ${code}`)))
    worker.unref()
    return {
      tell: (message) => worker.postMessage(message),
      end: () => {
        isEnded = true
        void worker.terminate()
      },
    }
  }
}

/** Starts a thread without the loaders and mocks of this one. It does not keep the process alive. */
export function startBareThread(script: string, workerData?: unknown): Worker {
  const { NODE_OPTIONS: _, ...env } = variablesOfChild()
  const worker = new (workerThreads().Worker)(script, { env, execArgv: [], workerData })
  worker.on('error', ({ message }) => warn(`the thread of ${script} has failed: ${message}`))
  worker.unref()
  return worker
}

/** Connects the script of a thread with the thread that started it. */
export function mainThread(heard: (message: unknown) => void): { tell(message: object): void } {
  const { parentPort } = workerThreads()
  if (parentPort === null) throw new Error('this script is for a thread')
  const port = parentPort
  port.on('message', heard)
  return { tell: (message) => port.postMessage(message) }
}
