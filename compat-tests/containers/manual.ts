// The code of docs/containers.md for Testcontainers, as programs that the suites can run.
import { codeBlocks, codeSpans, readPage, section } from '../../test/docs/markdown.ts'
import { image } from './images.ts'

function page(): string {
  return section(readPage('docs/containers.md'), 'Testcontainers').replaceAll('ottla:8.0.0', image)
}

function blocksIn(language: string): (readonly string[])[] {
  return codeBlocks(page())
    .filter((block) => block.language === language)
    .map(({ lines }) => lines)
}

/** Returns the Node block, followed by code that writes a record to its topic and counts it. */
export function nodeProgram(): string {
  return `import { Kafka } from 'kafkajs'
${blocksIn('js').flat().join('\n')}
const [producer, admin] = [kafka.producer({ allowAutoTopicCreation: false }), kafka.admin()]
try {
  await Promise.all([producer.connect(), admin.connect()])
  await producer.send({ topic: 'orders', messages: [{ value: 'hello' }] })
  process.stdout.write((await admin.fetchTopicOffsets('orders'))[0].high)
} finally {
  await Promise.all([producer.disconnect(), admin.disconnect(), broker.stop()])
}`
}

/** Returns the source of the class `Manual`, through which StockModules.java runs the Java blocks. */
export function javaClass(): string {
  const [names = [], start = [], end = []] = blocksIn('java')
  const statements = names.map((line) => line.replace(/^(new .*);$/, 'all.add($1);'))
  return `import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.utility.DockerImageName;

class Manual {
  static List<GenericContainer<?>> containers() {
    var all = new ArrayList<GenericContainer<?>>();
    ${statements.join('\n')}
    return all;
  }

  static void startWithCheck(GenericContainer<?> kafka) {
    ${start.join('\n')}
  }

  static void failOnFault(GenericContainer<?> kafka) throws Exception {
    ${end.join('\n')}
  }
}
`
}

/** Returns the options that the page gives to `java`. */
export function javaOptions(): string[] {
  return codeSpans(page()).filter((span) => span.startsWith('-D'))
}
