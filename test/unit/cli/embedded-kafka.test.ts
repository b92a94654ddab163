import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { built, OttlaProcess } from './process.ts'

const POM = '<project></project>'
const DEPENDENCY = '<dependency><artifactId>ottla-test</artifactId></dependency>'
const WITH_MODULE = `<project>${DEPENDENCY}</project>`
const TEST = 'src/test/java/shop/build/DepotTest.java'
const ANNOTATED = '@SpringBootTest @EmbeddedKafka(topics = "orders")\nclass DepotTest {}\n'
/** Stands for a build whose application follows the variables of `ottla run`. */
const BUILD = `#!/bin/sh\n"${process.execPath}" "${built}" topic list && echo "admin=$OTTLA_ADMIN_URL"\n`

async function run(files: Record<string, string>, line = '-- ./mvnw test', folder = '.') {
  const root = mkdtempSync(join(tmpdir(), 'ottla-jvm-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const [name, text] of Object.entries({ mvnw: BUILD, ...files })) {
    mkdirSync(dirname(join(root, name)), { recursive: true })
    writeFileSync(join(root, name), text, { mode: 0o755 })
  }
  const child = new OttlaProcess(['run', ...line.split(' ')], join(root, folder), {})
  onTestFinished(() => void child.process.kill())
  const { code, stdout, stderr } = await child.end()
  expect(code, stderr).toBe(0)
  return { stderr, hasAdminPort: stdout.includes('admin=http://127.0.0.1:') }
}

describe('a project without the Maven module', () => {
  it('is told of @EmbeddedKafka and the remedy, although a client has connected', async () => {
    const pom = `<project><!-- ${DEPENDENCY} --></project>`
    const { stderr, hasAdminPort } = await run({ 'pom.xml': pom, [TEST]: ANNOTATED })
    expect(stderr).toContain(`warning: @EmbeddedKafka in ${TEST} starts Apache Kafka`)
    expect(existsSync(`${/mvn -f (.*) install/.exec(stderr)?.[1]}/pom.xml`)).toBe(true)
    expect(stderr).not.toContain('no client')
    expect(hasAdminPort).toBe(false)
  })

  it('gets that remedy in place of the advice on variables, whatever the program is', async () => {
    const { stderr } = await run({ 'build.gradle': '', [TEST]: ANNOTATED }, '-- true')
    expect(stderr).toMatch(/no client connected.*\n.*@EmbeddedKafka/)
    expect(stderr).not.toContain('--env')
  })

  it('is found in the folder that the build tool is given', async () => {
    const files = { 'shop/pom.xml': POM, [`shop/${TEST}`]: ANNOTATED }
    expect((await run(files, '-- ./mvnw -f shop/pom.xml')).stderr).toContain('@EmbeddedKafka')
  })

  it("is told nothing of comments, generated files, or JHipster's annotation", async () => {
    const files = {
      'pom.xml': POM,
      [TEST]: '// @EmbeddedKafka\n/**\n * Needs no @EmbeddedKafka.\n */',
      [`target/${TEST}`]: ANNOTATED,
      'src/test/java/OtherTest.java': `import shop.config.EmbeddedKafka;\n${ANNOTATED}`,
    }
    expect((await run(files)).stderr).toBe('')
  })
})

describe('a project with the Maven module', () => {
  it.each([
    { 'pom.xml': WITH_MODULE },
    { 'build.gradle.kts': 'testImplementation("ottla:ottla-test:1.0")' },
  ])('gets an admin port and no warning: %o', async (build) => {
    expect(await run({ ...build, [TEST]: ANNOTATED })).toEqual({ stderr: '', hasAdminPort: true })
  })

  it('may inherit the module from a parent above the current folder', async () => {
    const parent = `<project><packaging>pom</packaging>${DEPENDENCY}</project>`
    const files = { 'pom.xml': parent, 'shop/pom.xml': POM, [`shop/${TEST}`]: ANNOTATED }
    expect(await run(files, '-- ../mvnw', 'shop')).toEqual({ stderr: '', hasAdminPort: true })
  })

  it('is told of a part that lacks the module, and of a broker that a test constructs', async () => {
    const { stderr } = await run({
      'pom.xml': POM,
      'a/pom.xml': WITH_MODULE,
      [`a/${TEST}`]: `${ANNOTATED} var kafka = new EmbeddedKafkaKraftBroker(1, 2);`,
      'b/pom.xml': POM,
      [`b/${TEST}`]: ANNOTATED,
    })
    expect(stderr).toContain(`@EmbeddedKafka in b/${TEST}`)
    expect(stderr).toContain(`EmbeddedKafkaKraftBroker in a/${TEST} starts Apache Kafka`)
  })

  it.each(['--data-dir data', '--set listeners=PLAINTEXT://127.0.0.1:0'])(
    'gets no admin port unasked with %s',
    async (options) => {
      const { hasAdminPort } = await run({ 'pom.xml': WITH_MODULE }, `${options} -- ./mvnw`)
      expect(hasAdminPort).toBe(false)
    },
  )
})
