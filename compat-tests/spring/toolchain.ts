import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { compatFolder, installOnce, requireProgram } from '../runner/toolchains.ts'
import { copyExample, GRADLE, OLD_GRADLE, PLAIN_POM } from './builds.ts'

const module = join(compatFolder, '../deploy/maven')
const FETCH =
  "tasks.register('fetch') { doLast { configurations.findAll { it.canBeResolved }*.resolve() } }"

/** Returns the folder of the program `gradle`, which uses the Java of this machine. */
export function gradleFolder(): string {
  const version = '9.3.1'
  const folder = installOnce(`gradle-${version}`, (target) => {
    const source = ['--override-channels', '--channel=conda-forge', `gradle=${version}`]
    const create = ['create', '--quiet', '--yes', '--no-deps', `--prefix=${join(target, 'env')}`]
    download(requireProgram('micromamba'), [...create, ...source], target)
  })
  return join(folder, 'env/bin')
}

/** Returns a local repository of Maven and a home of Gradle, with all that the builds need. */
export function springRepository(): { maven: string; gradle: string } {
  requireProgram('mvn')
  const gradle = join(gradleFolder(), 'gradle')
  const builds = [readFileSync(join(module, 'pom.xml'), 'utf8'), PLAIN_POM, GRADLE, OLD_GRADLE]
  const version = createHash('sha256').update(builds.join()).digest('hex').slice(0, 8)
  const folder = installOnce(`spring-${version}`, (target) => {
    const options = ['-q', `-Dmaven.repo.local=${join(target, 'maven')}`]
    download('mvn', [...options, '-B', 'install'], module)
    const project = join(target, 'project')
    // Maven fetches its runner for JUnit only when it looks for tests. No test has this tag.
    const goal = ['-B', 'package', '-Dgroups=none']
    download('mvn', [...options, ...goal], copyExample(project, 'pom.xml', PLAIN_POM))
    for (const build of [GRADLE, OLD_GRADLE]) {
      copyExample(project, 'build.gradle', `${build}\n${FETCH}`)
      download(gradle, [...options, '--no-daemon', '-g', join(target, 'gradle'), 'fetch'], project)
    }
  })
  return { maven: join(folder, 'maven'), gradle: join(folder, 'gradle') }
}
