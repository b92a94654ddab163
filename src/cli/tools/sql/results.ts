import { join } from 'node:path'
import { privateFolder } from '../../../env/node/disk/private-folder.ts'
import { DISCARDED } from '../../../services/sql/adhoc/run-ad-hoc.ts'
import type { Column, ResultSink, Session } from '../../../services/sql/adhoc/session.ts'
import { isQuery } from '../../../services/sql/adhoc/statement-tokens.ts'
import type { SqlText } from '../../../services/sql/engine/sql-text.ts'
import { tokensOf } from '../../../services/sql/engine/tokens.ts'
import { cellText } from '../../../services/sql/engine/values.ts'
import { NO_SCHEMA } from '../../../services/sql/topics/topic-decoder.ts'
import type { ToolContext } from '../context.ts'
import { printable } from '../printable.ts'
import { csvPrinter } from './csv-printer.ts'
import { jsonPrinter } from './json-printer.ts'
import type { Printer } from './printer.ts'
import { ProgressLine } from './read-progress.ts'
import { planPrinter, TablePrinter } from './table-printer.ts'

export type TextFormat = 'table' | 'json' | 'csv'

/** Runs the statements of a session, and shows their results, notices and progress. */
export class Results {
  readonly #session: Session
  readonly #context: ToolContext

  constructor(session: Session, context: ToolContext) {
    this.#session = session
    this.#context = context
  }

  async print(sql: SqlText, format: TextFormat, signal: AbortSignal): Promise<void> {
    const { terminal } = this.#context
    let printer: Printer | undefined
    // The table printer has escaped its cells, and its colours must not be escaped.
    const send = (text = '') =>
      this.#write(printer instanceof TablePrinter ? text : printable(terminal, text))
    await this.#run(sql, signal, undefined, (progress) => ({
      columns: (columns) => {
        printer = this.#printer(columns, format)
      },
      rows: (rows) => {
        if (terminal.isInteractive) progress.stop()
        return send(printer?.rows(rows))
      },
      end: () => send(printer?.end()),
    }))
  }

  /** Runs statements, and writes the rows of the last as Parquet to a file or standard output. */
  async writeParquet(
    statements: readonly SqlText[],
    file: string | undefined,
    signal: AbortSignal,
  ) {
    const last = statements.at(-1)
    if (last === undefined) return
    if (!isQuery(tokensOf(last.text))) throw last.errorAt(0, 'Parquet needs a query at the end')
    for (const sql of statements.slice(0, -1))
      await this.#run(sql, signal, undefined, () => DISCARDED)
    const folder = file === undefined ? privateFolder('ottla-parquet-') : undefined
    const path = file ?? join(folder?.path ?? '', 'result.parquet')
    try {
      let count = '0'
      await this.#run(last, signal, path, () => ({
        columns: () => undefined,
        rows: (rows) => {
          count = cellText(rows[0]?.[0] ?? count)
        },
      }))
      if (file !== undefined)
        this.#context.print(`wrote ${count} row${count === '1' ? '' : 's'} to ${file}`)
      else
        for await (const chunk of this.#context.terminal.open(path).chunks) await this.#write(chunk)
    } finally {
      folder?.remove()
    }
  }

  async #run(
    sql: SqlText,
    signal: AbortSignal,
    parquetFile: string | undefined,
    sinkFor: (progress: ProgressLine) => ResultSink & { end?: () => Promise<void> },
  ): Promise<void> {
    const { terminal, world, complain } = this.#context
    const progress = new ProgressLine(terminal, world.clock)
    const sink = sinkFor(progress)
    const notices: string[] = []
    try {
      await this.#session.run(sql, sink, {
        signal,
        parquetFile,
        onProgress: (read) => progress.set(read),
        onNotice: (text) => notices.push(text),
      })
      progress.stop()
      await sink.end?.()
    } finally {
      progress.stop()
      for (const notice of notices) complain(`ottla: ${notice}`)
      if (notices.some((notice) => notice.includes(NO_SCHEMA))) {
        complain('ottla: if the schemas are elsewhere, name their registry with --registry URL')
      }
    }
  }

  async #write(content: string | Buffer): Promise<void> {
    const { terminal } = this.#context
    terminal.write(content)
    await terminal.drained?.()
  }

  #printer(columns: readonly Column[], format: TextFormat): Printer {
    if (format !== 'table') return format === 'json' ? jsonPrinter(columns) : csvPrinter(columns)
    if (columns.map(({ name }) => name).join() === 'explain_key,explain_value') return planPrinter()
    const { style, terminal } = this.#context
    return new TablePrinter(
      columns,
      style,
      terminal.isInteractive ? terminal.width || style.width : undefined,
    )
  }
}
