// Runs the programs of docs/clients.md that need more than Node. test/docs has the other pages.
import { equal, ok } from 'node:assert/strict'
import { copyFileSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { readPage, section } from '../../test/docs/markdown.ts'
import { stepsOf, USUAL_ADDRESS } from '../../test/docs/steps.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { clientJars, compatFolder, kafkaVersion, python } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startServer } from '../servers/start-server.ts'

print({ client: 'the programs of docs/clients.md', version: '' })
const folder = mkdtempSync(join(tmpdir(), 'ottla-clients-'))
process.on('exit', () => rmSync(folder, { recursive: true }))
symlinkSync(clientJars(kafkaVersion), join(folder, 'libs'))
for (const name of ['go.mod', 'go.sum']) {
  copyFileSync(join(compatFolder, 'go', name), join(folder, name))
}
const environment = { PATH: `${dirname(python())}${delimiter}${process.env['PATH']}` }

for (const language of ['Python', 'Java', 'Go']) {
  // A broker for each, so that no program reads the record of another.
  const server = await startServer()
  await check('groups', `${language} sends a record and reads it`, async () => {
    await run(process.execPath, [ottlaMain, 'topic', 'create', 'greetings', '-b', server.address])
    const [source, start] = stepsOf(section(readPage('docs/clients.md'), language))
    ok(source && 'file' in source && start && 'command' in start)
    const content = source.content.replaceAll(USUAL_ADDRESS, server.address)
    writeFileSync(join(folder, source.file), content)
    const words = ['-c', `cd "$0" && exec ${start.command}`, folder]
    equal((await run('sh', words, { environment })).stdout.toString(), start.output)
  })
  await server.dispose()
}
