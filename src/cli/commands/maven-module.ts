// Does for the built module of deploy/maven what `mvn install` would do, so that Maven and Gradle's
// `mavenLocal()` find it. A remote repository would not do: Maven keeps a version 1.0 for ever.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { homedir, userInfo } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import { bundledScript } from '../../base/packages.ts'
import type { Variables } from '../../config/environment.ts'

const FILES = { 'ottla-test.jar': 'ottla-test-1.0.jar', 'pom.xml': 'ottla-test-1.0.pom' }
/** The variables with options for Maven, Gradle or their JVM. A later one wins. */
const OPTIONS = ['JAVA_TOOL_OPTIONS', 'JAVA_OPTS', 'GRADLE_OPTS', 'MAVEN_OPTS', 'MAVEN_ARGS']

const moduleFolder = () => join(dirname(bundledScript('main.js')), '../deploy/maven')

export const installCommand = () => `mvn -f ${moduleFolder()} install`

/** Copies the module into the local repository of a build. Returns notes on what it has done. */
export function installModule(
  args: readonly string[],
  variables: Variables,
  projects: readonly string[],
): string[] {
  const folder = join(localRepository(args, variables, projects), 'ottla/ottla-test/1.0')
  try {
    for (const [name, installed] of Object.entries(FILES)) {
      const [bytes, path] = [readFileSync(join(moduleFolder(), name)), join(folder, installed)]
      if (existsSync(path) && readFileSync(path).equals(bytes)) continue
      mkdirSync(folder, { recursive: true })
      // Another build may be reading the file.
      writeFileSync(`${path}.${process.pid}`, bytes)
      renameSync(`${path}.${process.pid}`, path)
    }
    return []
  } catch (error) {
    return [`warning: ottla-test cannot be copied to ${folder}: ${errorText(error)}`]
  }
}

function localRepository(
  args: readonly string[],
  variables: Variables,
  projects: readonly string[],
): string {
  const configs = projects.flatMap((it) => ['jvm', 'maven'].map((x) => `${it}/.mvn/${x}.config`))
  const texts = [...OPTIONS.map((name) => variables[name] ?? ''), ...configs.map(textOf)]
  const quoted = texts.flatMap((text) => text.match(/(?:"[^"]*"|[^\s"])+/g) ?? [])
  const words = [...quoted.map((word) => word.replaceAll('"', '')), ...args]
  const option = (...names: string[]) =>
    words
      .flatMap((word, at) => {
        const name = names.find((it) => word === it || word.startsWith(`${it}=`))
        return name === undefined ? [] : word.slice(name.length + 1) || (words[at + 1] ?? '')
      })
      .at(-1)
  const home = option('-Duser.home') ?? homeOfJava()
  const settings = [
    option('-s', '--settings') ?? join(home, '.m2/settings.xml'),
    ...['MAVEN_HOME', 'M2_HOME'].flatMap((name) => {
      const folder = variables[name]
      return folder ? join(folder, 'conf/settings.xml') : []
    }),
  ]
  const declared = settings
    .map((path) => /<localRepository>([^<]+)</.exec(withoutComments(textOf(path)))?.[1]?.trim())
    .find(Boolean)
  const path = option('-Dmaven.repo.local') ?? declared ?? join(home, '.m2/repository')
  const expanded = path.replace(/\$\{(?:user\.home|env\.(\w+))\}/g, (_, name?: string) =>
    name === undefined ? home : (variables[name] ?? ''),
  )
  return resolve(expanded)
}

/** Java asks the system for the user's home, and takes HOME only for a user without an entry. */
function homeOfJava(): string {
  try {
    return userInfo().homedir
  } catch {
    return homedir()
  }
}

/** Removes the comments of XML, and the lines that are comments in Java or Gradle. */
export function withoutComments(text: string): string {
  const [start = '', ...commented] = text.split('<!--')
  const rest = commented.map((part) => part.slice(part.indexOf('-->') + 1))
  const lines = [start, ...rest].join('').split('\n')
  return lines.filter((line) => !/^(\/\/|\/?\*)/.test(line.trimStart())).join('\n')
}

export function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
