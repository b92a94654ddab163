// `--detach`: the command starts itself again in the background, and returns when that is ready.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import { startChild } from '../../env/node/child-process.ts'
import { prettyLine } from '../../env/node/pretty-line.ts'
import { openControl } from '../local-cluster/control.ts'
import { UsageError } from '../usage-error.ts'
import {
  DETACHED_COPY,
  DETACHED_FOLDER,
  type DetachedFile,
  detachedHere,
  readDetached,
  removeDetached,
  stateOf,
  writeDetached,
} from './detached-file.ts'
import { complain } from './failure.ts'
import { printedReports } from './output.ts'
import type { Planned } from './plan.ts'

const VARIABLE = 'OTTLA_DETACHED'
const RELAY_MS = 200

/** The file of this process, if it is the one in the background. */
let own: DetachedFile | undefined
let isStopRequested = false

/** Resolves in the process in the background. The one that the user has started exits here. */
export async function detach(): Promise<void> {
  const path = process.send && process.env[VARIABLE]
  delete process.env[VARIABLE]
  if (path) return becomeDetached(path)
  process.exitCode = await startDetached()
  await new Promise((written) => process.stderr.write('', () => process.stdout.write('', written)))
  process.exit()
}

/** Lets the command that the user has started print `text`, and return. */
export function reportReady({ flags, plan }: Planned, text: string): void {
  if (own === undefined) return
  const ofNode = flags.memory ? [] : (plan.nodes[0]?.dataDirs ?? [])
  const folders = flags.dataDir === undefined ? ofNode : [flags.dataDir]
  own = { ...own, paths: [...own.paths, ...folders.map((it) => resolve(it, DETACHED_COPY))] }
  writeDetached(own)
  process.off('disconnect', stop)
  process.send?.(text, () => undefined)
}

export function wasAskedToStop(): boolean {
  return isStopRequested
}

function stop(): void {
  if (isStopRequested) return
  isStopRequested = true
  if (!process.emit('SIGTERM', 'SIGTERM')) process.exit(0)
}

async function becomeDetached(path: string): Promise<void> {
  // A start that the user interrupts must not go on.
  process.once('disconnect', stop)
  const { control } = await openControl([
    ['GET', '/pid', () => process.pid],
    ['POST', '/stop', () => Boolean(setImmediate(stop))],
  ])
  own = { ...fileAt(path), control }
  writeDetached(own)
  process.once('exit', (code) => {
    const end = { code, report: printedReports.join('\n') }
    // The file stays for `ottla stop` if there is anything to tell.
    if (isStopRequested || code !== 0 || end.report !== '') writeDetached({ ...own!, end })
    else removeDetached(path, own!)
  })
  if (!process.connected) stop()
}

function fileAt(path: string): DetachedFile {
  const [word = ''] = process.argv.slice(2)
  const command = `ottla ${word.startsWith('-') ? 'serve' : word}`
  return { pid: process.pid, command, log: path.replace(/json$/, 'log'), paths: [path] }
}

/** Starts the process, and shows its output until it is ready. Resolves to the exit code. */
async function startDetached(): Promise<number> {
  const path = await reserveFile()
  const { log: logFile } = fileAt(path)
  const relay = relayOf(logFile)
  const timer = setInterval(relay, RELAY_MS)
  const ready = await new Promise((resolve) => {
    const [, script = '', ...args] = process.argv
    const env = { ...process.env, [VARIABLE]: path }
    startChild({ script, args, env, logFile, heard: resolve }).exited.then(resolve)
  })
  clearInterval(timer)
  relay()
  if (typeof ready === 'string') {
    process.stdout.write(`${ready}ottla stop ends it; its log is ${logFile}\n`)
    return 0
  }
  rmSync(path, { force: true })
  complain(`it has ended before it was ready; its log is ${logFile}`)
  return 1
}

/** Creates the first file that no running process has, so that logs do not pile up. */
async function reserveFile(): Promise<string> {
  for (const path of detachedHere()) {
    const file = readDetached(path)
    if (file === undefined || (await stateOf(file)) !== 'gone') continue
    if (file.end?.code !== 0)
      complain(`warning: an earlier ${file.command} has failed or was killed`)
    removeDetached(path, file)
  }
  for (let number = 1; ; number++) {
    const path = resolve(DETACHED_FOLDER, `${number}.json`)
    try {
      mkdirSync(DETACHED_FOLDER, { recursive: true })
      writeFileSync(path, JSON.stringify(fileAt(path)), { flag: 'wx' })
      writeFileSync(fileAt(path).log, '')
      writeFileSync(join(DETACHED_FOLDER, '.gitignore'), '*.json\n*.log\n.gitignore\n', {
        flag: 'w',
      })
      return path
    } catch (error) {
      if (Object(error).code === 'EEXIST' && Object(error).path === path) continue
      throw new UsageError(`--detach needs to write in ${DETACHED_FOLDER}: ${errorText(error)}`)
    }
  }
}

/** Returns a function that prints the new lines of a log: texts, warnings and progress. */
function relayOf(logFile: string): () => void {
  let shown = 0
  return () => {
    const lines = readFileSync(logFile, 'utf8').split('\n').slice(0, -1)
    for (const line of lines.slice(shown)) {
      if (!line.startsWith('{"level":')) {
        process[line.startsWith('ottla: ') ? 'stderr' : 'stdout'].write(`${line}\n`)
      } else if (/^\{"level":"(warn|error)"|"msg":"starting"\}$/.test(line)) {
        process.stderr.write(prettyLine(line, false))
      }
    }
    shown = lines.length
  }
}
