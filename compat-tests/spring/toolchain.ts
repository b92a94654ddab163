import { createHash } from 'node:crypto'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { download } from '../runner/download.ts'
import { compatFolder, installOnce, requireProgram } from '../runner/toolchains.ts'

const example = join(compatFolder, '../examples/spring')
const module = join(compatFolder, '../deploy/maven')
const pom = readFileSync(join(example, 'pom.xml'), 'utf8')
const filter = (path: string) => basename(path) !== 'target'
/** Spring Boot 3 has no starter for Kafka. */
const SPRING_KAFKA = `</dependency><dependency>
  <groupId>org.springframework.kafka</groupId><artifactId>spring-kafka</artifactId>`

/** The example's build file for each generation of Spring Boot. */
export const POMS = {
  'Spring Boot 4': pom,
  'Spring Boot 3': pom
    .replace(/<version>4\.[\d.]+</, '<version>3.5.16<')
    .replace('-starter-kafka</artifactId>', `-starter</artifactId>${SPRING_KAFKA}`),
}

/** Copies the example with the given build file, and adds the tests of this suite to it. */
export function copyExample(folder: string, build: string): void {
  cpSync(example, folder, { recursive: true, filter })
  cpSync(join(compatFolder, 'spring/tests'), join(folder, 'src/test'), { recursive: true })
  writeFileSync(join(folder, 'pom.xml'), build)
}

/** Returns a local repository of Maven with all that the module and the example need. */
export function springRepository(): string {
  requireProgram('mvn')
  const builds = [readFileSync(join(module, 'pom.xml'), 'utf8'), ...Object.values(POMS)]
  const version = createHash('sha256').update(builds.join()).digest('hex').slice(0, 8)
  const folder = installOnce(`spring-maven-${version}`, (target) => {
    const options = ['-q', '-B', `-Dmaven.repo.local=${join(target, 'repository')}`]
    cpSync(module, join(target, 'module'), { recursive: true, filter })
    download('mvn', [...options, 'install'], join(target, 'module'))
    for (const [name, build] of Object.entries(POMS)) {
      copyExample(join(target, name), build)
      // Maven fetches its runner for JUnit only when it looks for tests. No test has this tag.
      download('mvn', [...options, 'test', '-Dgroups=none'], join(target, name))
    }
  })
  return join(folder, 'repository')
}
