import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { run } from '../runner/command.ts'
import { compatFolder, python } from '../runner/toolchains.ts'
import { pyarrow } from './toolchain.ts'

/** Runs a program of this folder, and resolves to its lines. */
export async function pythonLines(script: string, words: string[], input = ''): Promise<string[]> {
  const environment = { PYTHONPATH: pyarrow(), PYTHONDONTWRITEBYTECODE: '1' }
  const path = join(compatFolder, 'lake', script)
  const { stdout } = await run(python(), [path, ...words], { environment, input })
  return String(stdout).trim().split('\n')
}

/** Each row of the files below a folder, as JSON. */
export const rowsByPyarrow = (folder: string) => pythonLines('read_files.py', [folder])

export async function rowsByDuckDb(folder: string, extension = 'parquet'): Promise<string[]> {
  const instance = await DuckDBInstance.create(':memory:', {
    autoinstall_known_extensions: 'false',
    threads: '1',
  })
  try {
    const connection = await instance.connect()
    await connection.run("SET TimeZone = 'UTC'")
    const read = extension === 'parquet' ? 'read_parquet' : 'read_json'
    const result = await connection.runAndReadAll(
      `SELECT to_json(r)::VARCHAR FROM ${read}($1, union_by_name = true, hive_partitioning = false) r`,
      [join(folder, `**/*.${extension}`)],
    )
    return result.getRows().map(([row]) => String(row))
  } finally {
    instance.closeSync()
  }
}
