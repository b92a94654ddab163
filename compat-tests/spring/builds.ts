// The build files of the suite, made of examples/spring and the code blocks of the guide.
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { codeBlocks, readPage, section } from '../../test/docs/markdown.ts'
import { compatFolder } from '../runner/toolchains.ts'

export function guideBlock(heading: string, language: string): string {
  const blocks = codeBlocks(section(readPage('docs/guides/spring.md'), heading))
  return blocks.find((block) => block.language === language)!.lines.join('\n')
}

const example = join(compatFolder, '../examples/spring')
export const examplePom = readFileSync(join(example, 'pom.xml'), 'utf8')
const CUCUMBER = ['io.cucumber:cucumber-java:7.18.0', 'io.cucumber:cucumber-spring:7.18.0']

function dependency(coordinates: string): string {
  const [group, name, version] = coordinates.split(':')
  return `<dependency><groupId>${group}</groupId><artifactId>${name}</artifactId>
    <version>${version}</version><scope>test</scope></dependency>`
}

/** Spring Boot 4, with the profile of the guide. */
export const POM = examplePom
  .replace('</dependencies>', `${CUCUMBER.map(dependency).join('')}$&`)
  .replace('</profile>', `${guideBlock('JUnit without Spring', 'xml')}$&`)

/** The same with a plain dependency, which precedes Spring on the class path. */
export const PLAIN_POM = POM.replace(
  /<profiles>.*<\/profiles>/s,
  guideBlock('JUnit without Spring', 'xml'),
).replace('<dependencies>', `$&${dependency('ottla:ottla-test:1.0')}`)

/** Returns a build for Gradle that is valid in Groovy and in Kotlin. */
function gradleBuild(boot: string, addition: string): string {
  return `plugins { id("java") }
repositories { mavenCentral() }
dependencies {
  implementation(platform("org.springframework.boot:spring-boot-dependencies:${boot}"))
  implementation("org.springframework.boot:spring-boot-starter")
  implementation("org.springframework.kafka:spring-kafka")
  testImplementation("org.springframework.boot:spring-boot-starter-test")
  testImplementation("org.springframework.kafka:spring-kafka-test")
  ${CUCUMBER.map((name) => `testImplementation("${name}")`).join('\n')}
  testRuntimeOnly("org.junit.platform:junit-platform-launcher")
}
tasks.test {
  useJUnitPlatform()
  testLogging.events("passed", "failed")
}
${addition}`
}

/** Spring Boot 3, with the block of the guide. */
export const GRADLE = gradleBuild('3.5.16', guideBlock('Gradle', 'gradle'))

/** A Spring Boot that the module refuses, with a plain dependency. */
export const OLD_GRADLE = gradleBuild(
  '3.1.12',
  'repositories { mavenLocal() }\ndependencies { testImplementation("ottla:ottla-test:1.0") }',
)

/** Copies the example with the given build file, and adds the tests of this suite to it. */
export function copyExample(folder: string, file: string, build: string): string {
  cpSync(example, folder, { recursive: true, filter: (path) => basename(path) !== 'target' })
  cpSync(join(compatFolder, 'spring/tests'), join(folder, 'src'), { recursive: true })
  rmSync(join(folder, 'pom.xml'))
  writeFileSync(join(folder, file), build)
  return folder
}
