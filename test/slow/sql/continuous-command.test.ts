import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { type ToolInput, tool } from '../../unit/cli/tools/tool-run.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-continuous-'))
let broker: EmbeddedBroker

function run(script: string | Buffer, args: readonly string[] = [], given?: ToolInput) {
  const file = join(folder, 'big.sql')
  writeFileSync(file, script)
  return tool(['sql', '-f', file, ...args, '-b', broker.bootstrapServers], given)
}

beforeAll(async () => {
  broker = await startBroker({ schemaRegistry: true })
  await broker.produce('orders', ['{"n":1}', 'oops', '{"n":7}'])
})
afterAll(async () => {
  await broker.close()
  rmSync(folder, { recursive: true })
})

it('runs a file under its name, goes on there, and starts over with --reset', async () => {
  const strict = `CREATE TABLE orders (n INT) WITH ('scan.bounded.mode' = 'latest-offset');\r
    INSERT INTO big SELECT n FROM orders WHERE n > 5;`
  const failed = await run(strict)
  expect(failed).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/offset 1 of orders-0.* oops/s),
  })
  const script = `${/SET .*?;/.exec(failed.stderr)} ${strict}`
  const first = await run(Buffer.from(`\ufeff${script}`, 'utf16le'))
  expect(first.stderr).toContain('query big starts; it writes to big, orders-unreadable\n')
  expect(first.stderr).toContain('unreadable: offset 1 of orders-0: it is not a JSON object\n')
  expect(first.stderr).toMatch(/finished: 3 read, 1 written, 1 unreadable\n$/)
  expect((await run(script)).stderr).toContain('goes on after 3 records')
  expect(await broker.records('big')).toHaveLength(1)
  expect((await run(script, ['--reset'])).code).toBe(0)
  expect(await broker.records('big')).toHaveLength(2)
})

it('prints the rows of Avro and Protobuf records until it is interrupted', async () => {
  const register = async (schemaType: string, schema: string, data: readonly number[]) => {
    const response = await fetch(`${broker.schemaRegistryUrl}/subjects/${schemaType}/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schemaType, schema }),
    })
    const { id }: { id: number } = JSON.parse(await response.text())
    return { value: Buffer.from([0, 0, 0, 0, id, ...data]) }
  }
  const fields = '[{"name":"n","type":"int"},{"name":"y","type":"bytes"}]'
  await broker.produce('typed', [
    await register('AVRO', `{"type":"record","name":"R","fields":${fields}}`, [6, 2, 255]),
    await register('PROTOBUF', 'syntax = "proto3"; message R { int32 n = 1; }', [0, 8, 4]),
  ])
  const stopWhen = (stdout: string) => stdout.includes('4')
  expect(
    await run('CREATE TABLE typed (n INT, y BYTES); FROM typed', [], { stopWhen }),
  ).toMatchObject({
    code: 0,
    stdout: '{"n":3,"y":"/w=="}\n{"n":4,"y":null}\n',
  })
})

it('names the file, line and column of a missing topic', async () => {
  const { code, stderr } = await run('\nCREATE TABLE odrers (n INT); INSERT INTO big FROM odrers')
  expect([code, stderr]).toEqual([
    1,
    expect.stringContaining('big.sql, line 2, column 14: there is no topic odrers'),
  ])
})
