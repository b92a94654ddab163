import { spawn } from 'node:child_process'
import { closingOf } from './process-ending.ts'
import { scriptWords } from './script-words.ts'
import { variablesOfChild } from './variables.ts'

/** A child that answers each message with one. It ends when it is released, or with its parent. */
export interface AskedProcess {
  ask<Answer>(question: object): Promise<Answer>
  release(): Promise<void>
}

/** Starts a script of this package, which shares the output of this process. */
export function startAskedProcess(script: string): AskedProcess {
  // The loaders and debuggers of a test runner are not meant for the child.
  const { NODE_OPTIONS: _, ...env } = variablesOfChild()
  const child = spawn(process.execPath, scriptWords(script), {
    env: { ...env, ELECTRON_RUN_AS_NODE: '1' },
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    windowsHide: true,
  })
  const ended = new Promise<Error>((resolve) => {
    child.on('error', resolve)
    closingOf(child).then(({ exitCode, signalCode }) =>
      resolve(new Error(`the process of ${script} ended with ${signalCode ?? exitCode}`)),
    )
  })
  return {
    ask: (question) =>
      new Promise((resolve, reject) => {
        child.once('message', resolve)
        ended.then(reject)
        if (child.connected) child.send(question)
      }),
    async release() {
      // After a `disconnect` from this side, Node would never report that the child has closed.
      if (child.connected) child.send({ isReleased: true })
      await ended
    },
  }
}

/** For the script of such a process. */
export function answerQuestions(answerTo: (question: object) => Promise<object>): void {
  // A terminal sends this to the parent too, which may still have a question.
  process.on('SIGINT', () => undefined)
  process.on('disconnect', () => process.exit())
  process.on('message', async (question: object) => {
    if ('isReleased' in question) process.exit()
    process.send?.(await answerTo(question))
  })
}
