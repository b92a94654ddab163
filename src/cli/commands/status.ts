import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { complain } from './failure.ts'
import { allInstances, projectInstances } from './instances/find.ts'
import { hasEnded, statusOf, statusText } from './instances/health.ts'
import { isAlive } from './instances/instance-file.ts'
import { printPage } from './print-page.ts'

/** Runs `ottla status`. It changes no file, so that `ottla stop` still reports a failure. */
export async function status(isAll: boolean, isJson: boolean): Promise<void> {
  const found = await Promise.all((isAll ? allInstances() : projectInstances()).map(statusOf))
  printPage((style) =>
    isJson
      ? `${escapeControlsInLines(JSON.stringify(found, null, 2))}\n`
      : found.map((each) => statusText(style, each)).join('\n'),
  )
  if (!found.every(hasEnded)) return
  const hint = allInstances().some(isAlive) ? '; --all shows what runs elsewhere' : ''
  complain(isAll ? 'nothing runs' : `nothing runs in this project${hint}`)
  process.exitCode = 1
}
