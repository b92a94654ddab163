import { createHash } from 'node:crypto'
import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { compatFolder, installOnce, pythonWith, requireProgram } from '../runner/toolchains.ts'

const example = join(compatFolder, '../examples/replace-kafka')

export const exampleFile = (path: string) => readFileSync(join(example, path), 'utf8')

/** Returns the Python that has the requirements of the example. */
export function examplePython(): string {
  return pythonWith('replace-kafka-python', exampleFile('requirements.txt').trim().split('\n'))
}

/** Returns a local repository of Maven with all that `mvn test` needs for the example. */
export function exampleRepository(): string {
  requireProgram('mvn')
  const version = createHash('sha256').update(exampleFile('pom.xml')).digest('hex').slice(0, 8)
  const folder = installOnce(`replace-kafka-maven-${version}`, (target) => {
    cpSync(example, target, { recursive: true })
    // Maven fetches its runner for JUnit only when it looks for tests. No test has this tag.
    download('mvn', ['-q', '-B', 'test', '-Dgroups=none', '-Dmaven.repo.local=repository'], target)
  })
  return join(folder, 'repository')
}
