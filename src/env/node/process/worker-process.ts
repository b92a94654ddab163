import type { Socket } from 'node:net'
import type { StartWorker } from '../../env.ts'
import { closingOf, killChild } from './process-ending.ts'
import { processorWaitMsOf } from './processor-wait.ts'
import { scriptWords } from './script-words.ts'
import { withSpareWorker } from './spare-workers.ts'
import { variablesOfChild } from './variables.ts'

// A thread would be cheaper, but its heap limit protects nobody: when one large allocation exceeds
// it, such as that of a growing array, V8 aborts the whole process.

const OUT_OF_MEMORY = /Last few GCs|out of memory|invalid (table )?size/i
const MAX_STDERR_CHARACTERS = 2_000
/** The time limit of one answer. It ends a worker whose parent has died, and so cannot kill it. */
const ORPHAN_MS = 30_000

const startProcess: StartWorker = (script, { heapMegabytes, heard, failed }) => {
  // The module is loaded on first use, since most brokers never start a worker.
  const { spawn } = process.getBuiltinModule('node:child_process')
  // The worker must not inherit the loaders, debuggers and limits of a process that embeds the
  // broker, nor its extra certificates, which it has no use for.
  const { NODE_OPTIONS: _options, NODE_EXTRA_CA_CERTS: _certificates, ...env } = variablesOfChild()
  const args = [`--max-old-space-size=${heapMegabytes}`, ...scriptWords(script)]
  const child = spawn(process.execPath, args, {
    env: { ...env, ELECTRON_RUN_AS_NODE: '1' },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    serialization: 'advanced',
    windowsHide: true,
  })
  let isEnded = false
  let stderr = ''
  const end = () => {
    isEnded = true
    killChild(child)
  }
  const fail = (error: Error, isOutOfMemory = false) => {
    if (isEnded) return
    end()
    failed(error, isOutOfMemory)
  }
  child.stderr?.on('data', (chunk) => {
    stderr = `${stderr}${chunk}`.slice(0, MAX_STDERR_CHARACTERS)
    // The child is killed at once, so that it has no time to write a core dump.
    if (OUT_OF_MEMORY.test(stderr)) fail(new Error(`${script} is out of memory`), true)
  })
  child.on('message', (message) => {
    if (!isEnded) heard(message)
  })
  child.on('error', fail)
  closingOf(child).then(({ exitCode, signalCode }) => {
    fail(new Error(`the process of ${script} ended with ${signalCode ?? exitCode}: ${stderr}`))
  })
  return {
    // A child that found no file descriptor has no channel, and `failed` reports that.
    tell: (message) => void (child.connected && child.send(message)),
    keepProcessAlive: (isKept) => {
      // The pipes to a child are sockets, which keep the process alive too. In Bun, the channel
      // has neither method, and follows the child.
      for (const each of [child, child.channel, child.stderr as Socket | null]) {
        if (isKept) each?.ref?.()
        else each?.unref?.()
      }
    },
    processorWaitMs: () => processorWaitMsOf(child.pid),
    end,
  }
}

export const startWorker = withSpareWorker(startProcess)

/**
 * For the script of a worker: sends `first`, and then the answer to each message. The process ends
 * with its parent.
 */
export function answerParent(first: object, answerTo: (message: unknown) => object): void {
  const { createContext, Script } = process.getBuiltinModule('node:vm')
  const context = createContext({ run: undefined })
  const call = new Script('run()')
  // Ignore these signals: a terminal also sends them to the parent, which may still need us.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined)
  process.on('message', (message) => {
    context['run'] = () => answerTo(message)
    process.send?.(call.runInContext(context, { timeout: ORPHAN_MS }))
  })
  process.send?.(first)
}
