import { escapeControls } from '../../../base/escape-controls.ts'
import { timeOfDay } from '../date-at.ts'

const COLOURS: Readonly<Record<string, number>> = {
  trace: 90,
  debug: 90,
  info: 36,
  warn: 33,
  error: 31,
}

/**
 * Formats a JSON line of the logger for people: time, level, message, then the fields as
 * `name=value`. Replaces pino-pretty, which takes longer to load than the broker takes to start.
 */
export function prettyLine(json: string, hasColour: boolean): string {
  const paint = (code: number, text: string) =>
    hasColour ? `\u001b[${code}m${text}\u001b[0m` : text
  const { level, time, msg, err, ...fields } = JSON.parse(json)
  const clock = paint(90, timeOfDay(time))
  const label = paint(COLOURS[level] ?? 0, String(level).padEnd(5))
  const rest = Object.entries(fields).map(
    ([name, value]) => ` ${paint(90, `${labelOf(name)}=`)}${printed(value)}`,
  )
  return `${clock} ${label} ${escapeControls(String(msg ?? ''))}${rest.join('')}${printedError(err)}\n`
}

/** JSON has the logger's name in `room`. People know it as `logger`, from `kafka-configs`. */
function labelOf(name: string): string {
  return name === 'room' ? 'logger' : escapeControls(name)
}

/** Formats a field's value. Unlike JSON, it escapes C1 controls and bidirectional overrides. */
function printed(value: unknown): string {
  if (typeof value === 'string' && /^[\w.:/@-]+$/.test(value)) return value
  return escapeControls(JSON.stringify(value) ?? '')
}

function printedError(error: unknown): string {
  if (typeof error !== 'object' || error === null) return ''
  const stack = 'stack' in error ? String(error.stack) : JSON.stringify(error)
  return stack
    .split('\n')
    .map((line) => `\n    ${escapeControls(line.trim())}`)
    .join('')
}
