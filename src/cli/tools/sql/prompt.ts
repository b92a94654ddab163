import { join } from 'node:path'
import { LineEditor } from '../../../env/node/terminal/line-editor.ts'
import { normalizedSql } from '../../../services/sql/engine/normalized-sql.ts'
import { isOneOf, statementsOf, tokensOf } from '../../../services/sql/engine/tokens.ts'
import type { ToolContext } from '../context.ts'
import { reasonOf } from '../ottla/run-command.ts'
import { ToolFailure } from '../tool-failure.ts'
import { sqlFailure } from './failure.ts'
import type { Results, TextFormat } from './results.ts'

const HISTORY_FILE = '.ottla_sql_history'
const QUIT = /^\s*(?:[.\\]?(?:exit|quit)|[.\\]q)\s*(?:;\s*)?$/i
const ASKS_FOR_HELP = /^\s*(?:[.\\]?(?:help|\?))\s*(?:;\s*)?$/i
const HELP =
  'End a statement with ;. SHOW TABLES; lists the topics, DESCRIBE orders; the columns of one.\n' +
  'Ctrl-C ends a statement, and Ctrl-D the prompt.'

/** Runs what the user types, until Ctrl-D. An error ends only its statement. */
export async function runPrompt(results: Results, format: TextFormat, context: ToolContext) {
  const { terminal, complain } = context
  const home = terminal.variables['HOME'] ?? terminal.variables['USERPROFILE']
  let text = ''
  let running = new AbortController()
  const interrupt = () => {
    text = ''
    running.abort(new ToolFailure('interrupted'))
  }
  const editor = new LineEditor({
    historyFile: home ? join(home, HISTORY_FILE) : undefined,
    onInterrupt: interrupt,
  })
  terminal.onStop(() => {
    interrupt()
    editor.close()
  })
  const run = async (script: string) => {
    editor.remember(inOneLine(script))
    running = new AbortController()
    try {
      for (const sql of statementsOf(normalizedSql(script)))
        await results.print(sql, format, running.signal)
    } catch (error) {
      const reason = reasonOf(sqlFailure(error, { text: script, file: undefined }, true))
      if (reason === undefined) throw error
      complain(reason)
    }
  }
  complain(HELP)
  try {
    for (;;) {
      const line = await editor.read(text === '' ? 'sql> ' : '...> ')
      if (line === undefined) complain('')
      if (line === undefined || (text === '' && QUIT.test(line))) return
      const script = `${text}${line}\n`
      const last = tokensOf(script).at(-1)
      const isHelp = ASKS_FOR_HELP.test(script)
      text = last === undefined || isHelp || isOneOf(last, ';') ? '' : script
      if (isHelp) complain(HELP)
      else if (isOneOf(last, ';')) await run(script)
    }
  } finally {
    editor.close()
  }
}

/** Returns a script as one line for the history. Comments are dropped, or they would not end. */
function inOneLine(script: string): string {
  const tokens = tokensOf(script)
  const parts = tokens.map(({ start, end }, at) => {
    const gap = start > (tokens[at - 1]?.end ?? start) ? ' ' : ''
    return gap + script.slice(start, end)
  })
  return parts.join('').replace(/[\r\n]+/g, ' ')
}
