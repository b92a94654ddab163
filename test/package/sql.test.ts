import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { root } from '../repository/sources.ts'
import { OttlaProcess } from '../unit/cli/process.ts'
import { Project, TIMEOUT_MS } from './project.ts'

describe('SQL in the installed package', { timeout: TIMEOUT_MS }, () => {
  const project = new Project()
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const INSTALL = `\n  npm install @duckdb/node-api@${devDependencies['@duckdb/node-api']}\n`
  const ARGS = ['sql', 'select 42 as n', '-o', 'csv']

  /** Returns the folder for `@duckdb/node-api`, which is gone after the test. */
  function placeIn(...folder: string[]): string {
    const scope = project.path(...folder, 'node_modules/@duckdb')
    mkdirSync(scope, { recursive: true })
    onTestFinished(() => rmSync(scope, { recursive: true }))
    return join(scope, 'node-api')
  }

  const install = (...folder: string[]) =>
    symlinkSync(join(root, 'node_modules/@duckdb/node-api'), placeIn(...folder), 'junction')
  const runIn = (...folder: string[]) =>
    new OttlaProcess(ARGS, project.path(...folder), {}, project.main).end()

  it('names the line that installs DuckDB', async () => {
    const stderr = `ottla: SQL needs DuckDB, which is not installed. This installs it:${INSTALL}`
    expect(await runIn()).toMatchObject({ code: 1, stderr })
  })

  it('refuses another version, and finds the right one in the current project', async () => {
    const old = placeIn()
    mkdirSync(old)
    writeFileSync(join(old, 'package.json'), '{ "version": "1.4.1-r.4" }')
    expect((await runIn()).stderr).toContain(`1.4.1-r.4 is installed. This replaces it:${INSTALL}`)
    install('other')
    expect(await runIn('other')).toMatchObject({ code: 0, stdout: 'n\n42\n' })
  })

  it('is loaded by the first sql() of a test', async () => {
    install()
    const code = `
      import { startBroker } from 'ottla'
      const isLoaded = () => process.report.getReport().sharedObjects.some((it) => /duckdb/.test(it))
      process.report.excludeNetwork = true
      const broker = await startBroker({ sql: true, console: true })
      await broker.produce('a', [{ value: 7 }], { valueSchema: { schema: '"long"' } })
      console.log(JSON.stringify([isLoaded(), await broker.sql('select value from a'), isLoaded()]))
      await broker.close()`
    expect(await project.node([project.write('sql.mjs', code)])).toBe('[false,[{"value":7}],true]')
  })
})
