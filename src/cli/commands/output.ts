// The logs of a command that runs nodes, and its last words.
import { isatty } from 'node:tty'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { ProcessLog } from '../../env/node/terminal/logger.ts'
import type { LogFormat, LogLevel } from '../options.ts'
import { wantsColour } from '../style.ts'
import { openLogs } from './failure.ts'
import type { Verdict } from './start.ts'

const STDOUT = 1

export interface CommandLog extends ProcessLog {
  readonly format: LogFormat
  readonly hasColour: boolean
}

export function openLog(
  level: LogLevel,
  givenFormat: LogFormat | undefined,
  fileDescriptor = STDOUT,
): CommandLog {
  const isTerminal = isatty(fileDescriptor)
  const format = givenFormat ?? (isTerminal ? 'pretty' : 'json')
  const hasColour = wantsColour(isTerminal, process.env)
  const log = new ProcessLog({ level, format, hasColour, fileDescriptor })
  openLogs.add(log)
  return Object.assign(log, { format, hasColour })
}

/** The reports that this process has printed, which `ottla stop` repeats. */
export const printedReports: string[] = []

/** Prints the reports on standard error, and resolves to whether the check fails the run. */
export async function printVerdict({ hasFailed, text }: Verdict): Promise<boolean> {
  if (text === '') return hasFailed
  printedReports.push(text)
  // The process exits next, which would cut off what a pipe has not taken yet.
  await new Promise((written) => process.stderr.write(`${escapeControlsInLines(text)}\n`, written))
  return hasFailed
}

/** Exits once the logs are written. */
export async function exitWith(code: number): Promise<never> {
  await Promise.all([...openLogs].map((log) => log.drain()))
  process.exit(code)
}
