// Tells `ottla run` what a JVM project does with Spring's embedded Kafka. The Maven module in
// deploy/maven moves that broker to Ottla, and needs the admin port.
import { type Dirent, existsSync, readdirSync } from 'node:fs'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { isLoopback } from '../../base/loopback.ts'
import type { Variables } from '../../config/environment.ts'
import type { StartFlags } from '../options.ts'
import type { Program } from '../parse-serve.ts'
import { installCommand, installModule } from './maven-module.ts'
import { textOf, withoutComments } from './maven-repository.ts'

const BUILD_NAMES = ['pom.xml', 'build.gradle', 'build.gradle.kts']
const ROOT_NAMES = [...BUILD_NAMES, 'settings.gradle', 'settings.gradle.kts']
const BUILD_FILE = /^pom\.xml$|\.(gradle|gradle\.kts|versions\.toml)$/
const TEST_FILE = /\.(java|kt|groovy|scala)$|^junit-platform\.properties$/
const BUILD_TOOL = /^(mvn[wd]?|gradlew?)(\.cmd|\.bat)?$/
const GENERATED = new Set(['node_modules', 'target', 'build', 'out'])
/** A search ends after so many folders, so that a huge checkout does not delay the run. */
const MAX_FOLDERS = 10_000

const MODULE = /[>:"']ottla-test[<:"']/
/** A build file with one of these words may give its dependencies to other modules. */
const PARENT = /<packaging>pom<|\b(subprojects|allprojects)\b/
/** A dependency with such a scope is not passed on to the modules that depend on its own. */
const TEST_SCOPE = /<scope>test<|\btest(Implementation|RuntimeOnly)\b/
const IMPORT = /^import ottla\.test\./m
const ANNOTATION = /@(?:org\.springframework\.kafka\.test\.context\.)?EmbeddedKafka\b/
/** JHipster generates an annotation of the same name, which starts a container. */
const NAMESAKE = /\.config\.EmbeddedKafka\b/
/** The ways to start Spring's broker that the module cannot replace. */
const OWN_START = /\bEmbeddedKafka(?:KraftBroker|ZKBroker|Broker|Rule)(?=\()/
/** As a property, an element of pom.xml, an option of Java or a `systemProperty` of Gradle. */
const GLOBAL_BROKER =
  /(?<!# ?)spring\.kafka\.global\.embedded\.enabled(?=(?:<\/name>\s{0,80}<value)?[\s"'=:>,\]]{1,80}true)/

interface Outcome {
  readonly hasAdminPort: boolean
  readonly hasAddedBroker: boolean
  readonly hasPassed: boolean
}

interface BuildFile {
  readonly path: string
  readonly text: string
}

/** The Maven or Gradle project in the current folder, or in one that the build tool is given. */
export class JvmProject {
  readonly isBuiltByProgram: boolean
  readonly #program: Program
  readonly #roots: readonly string[]
  readonly #builds: readonly BuildFile[]
  readonly #withModule: readonly BuildFile[]

  constructor(program: Program) {
    const { file, args } = program
    this.isBuiltByProgram = BUILD_TOOL.test(basename(file))
    this.#program = program
    const named = this.isBuiltByProgram ? [file, ...args] : []
    const paths = named.map((word) => resolve(word.replace(/^--(file|project-dir)=/, '')))
    const folders = paths.flatMap((path) => (existsSync(path) ? [path, dirname(path)] : []))
    const isRoot = (folder: string) => ROOT_NAMES.some((name) => existsSync(join(folder, name)))
    this.#roots = [...new Set([resolve(), ...folders])].filter(isRoot)
    const below = filesBelow(this.#roots, BUILD_FILE, (path) => basename(path) !== 'src')
    const builds = [...below, ...this.#roots.flatMap(buildFilesAbove)]
    this.#builds = builds.map((path) => ({ path, text: withoutComments(textOf(path)) }))
    this.#withModule = this.#builds.filter(({ text }) => MODULE.test(text))
  }

  get hasModule(): boolean {
    return this.#withModule.length > 0
  }

  /** Installs the module for a build that names it, or may inherit it. Returns warnings. */
  provideModule(hasAdminPort: boolean, variables: Variables): string[] {
    if (!this.hasModule && !(hasAdminPort && this.isBuiltByProgram)) return []
    return installModule(this.#program, variables)
  }

  /** Returns warnings about tests that start Apache Kafka, each with its remedy. */
  embeddedKafkaNotes(outcome: Outcome): string[] {
    const isOfTests = (path: string) => !path.endsWith(`${sep}src${sep}main`)
    let wantsBroker = false
    let annotated: string | undefined
    let ownStart: string | undefined
    const noteOwnStart = (path: string, text: string) => {
      const start = (OWN_START.exec(text) ?? GLOBAL_BROKER.exec(text))?.[0]
      if (start !== undefined) ownStart ??= `${start} in ${relative('', path)}`
    }
    for (const { path, text } of this.#builds) noteOwnStart(path, text)
    for (const path of filesBelow(this.#roots, TEST_FILE, isOfTests)) {
      const text = withoutComments(textOf(path))
      const isAnnotated = ANNOTATION.test(text) && !NAMESAKE.test(text)
      wantsBroker ||= isAnnotated || IMPORT.test(text)
      if (isAnnotated && !this.#givesModuleTo(path)) annotated ??= relative('', path)
      noteOwnStart(path, text)
    }
    const notes = ownStart === undefined ? [] : ownStartNotes(ownStart)
    if (outcome.hasAddedBroker) {
      // If no build file names the module, it has come from a parent or plugin elsewhere.
      if (annotated !== undefined && this.hasModule) notes.push(doubtNote(annotated))
    } else if (annotated !== undefined) notes.push(...annotationNotes(annotated))
    else if (wantsBroker) notes.push(...noBrokerNotes(outcome))
    return notes
  }

  /** Guesses from the text of the build files whether a test has the module. */
  #givesModuleTo(test: string): boolean {
    const isAbove = (path: string) => test.startsWith(dirname(path) + sep)
    const isOfModule = (path: string) => BUILD_NAMES.includes(basename(path))
    const above = this.#builds.filter(({ path }) => isOfModule(path) && isAbove(path))
    const own = above.sort((a, b) => dirname(b.path).length - dirname(a.path).length)[0]
    return this.#withModule.some(({ path, text }) => {
      if (!isOfModule(path) || PARENT.test(text)) return true
      if (own === undefined) return false
      const entries = text.split(path.endsWith('.xml') ? '<dependency>' : '\n')
      const passesOn = entries.some((entry) => MODULE.test(entry) && !TEST_SCOPE.test(entry))
      const isNeeded = own.text.split(/[<>:"']/).includes(basename(dirname(path)))
      return dirname(own.path) === dirname(path) || (passesOn && isNeeded)
    })
  }
}

/** Adds an admin port for a project with the module, unless others might reach the port or data. */
export function withAdminPort(
  flags: StartFlags,
  project: JvmProject,
  variables: Variables,
): StartFlags {
  if (flags.adminPort !== undefined || !project.hasModule) return flags
  const { host = 'localhost', configFiles, composeFiles, users, set, overrides, dataDir } = flags
  const own = Object.keys(variables).filter((name) => name.startsWith('OTTLA_'))
  const isPrivate =
    isLoopback(host) &&
    dataDir === undefined &&
    configFiles.length + composeFiles.length + users.length === 0 &&
    ![...set, ...overrides, ...own].some((setting) => /listeners|host/i.test(setting))
  return isPrivate ? { ...flags, adminPort: 0 } : flags
}

function annotationNotes(file: string): string[] {
  return [
    `warning: @EmbeddedKafka in ${file} starts Apache Kafka, not Ottla`,
    '  The application may still follow KAFKA_BOOTSTRAP_SERVERS, and miss the records of the test.',
    '  To move both to Ottla, add the test dependency ottla:ottla-test:1.0: ottla help spring',
    '  If the build inherits that dependency, run it with --admin-port 0.',
  ]
}

function doubtNote(file: string): string {
  return `warning: @EmbeddedKafka in ${file} may start Apache Kafka: Ottla has served tests, but found no ottla-test in the build of this one`
}

/** Returns notes for a build that names the module, and has not used it. */
function noBrokerNotes({ hasAdminPort, hasPassed }: Outcome): string[] {
  const warning = 'warning: no test got a broker from ottla-test'
  const onKafka = `${warning}, so any @EmbeddedKafka that passed ran on Apache Kafka`
  if (!hasAdminPort) return [onKafka, '  It needs the admin port. Add --admin-port 0.']
  if (hasPassed) {
    return [onKafka, '  Check that the dependency is active, and that the tests were not skipped.']
  }
  return [
    warning,
    `  If the build cannot find it, run this with the build's settings: ${installCommand()}`,
    '  It needs Java 25, and for @EmbeddedKafka spring-kafka 3.1 (Spring Boot 3.2) or later.',
  ]
}

function ownStartNotes(start: string): string[] {
  return [
    `warning: ${start} starts Apache Kafka, not Ottla`,
    '  With the test dependency ottla:ottla-test:1.0, use @EmbeddedKafka or OttlaKafkaBroker.',
  ]
}

/** Returns the build files of the projects that a module is part of. */
function buildFilesAbove(folder: string): string[] {
  const parent = dirname(folder)
  const files = BUILD_NAMES.map((name) => join(parent, name)).filter((path) => existsSync(path))
  return parent === folder || files.length === 0 ? [] : [...files, ...buildFilesAbove(parent)]
}

function filesBelow(roots: readonly string[], name: RegExp, enters: (path: string) => boolean) {
  const files: string[] = []
  const folders = new Set(roots)
  for (const folder of folders) {
    // Below `src`, a folder named `build` is a package.
    const isSource = roots.some((root) => relative(root, folder).split(sep).includes('src'))
    for (const entry of entriesOf(folder)) {
      const path = join(folder, entry.name)
      if (entry.isFile() && name.test(entry.name)) files.push(path)
      const isSkipped = entry.name.startsWith('.') || (!isSource && GENERATED.has(entry.name))
      const hasRoom = folders.size < MAX_FOLDERS
      if (entry.isDirectory() && !isSkipped && hasRoom && enters(path)) folders.add(path)
    }
  }
  return files
}

/** A folder that cannot be read, such as the volume of a container, counts as empty. */
function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    return []
  }
}
