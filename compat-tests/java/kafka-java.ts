import { existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../runner/command.ts'
import { compatFolder, kafkaVersion, SHORT_LIVED_JVM, toolsFolder } from '../runner/toolchains.ts'
import { kafkaClasspath } from '../servers/kafka-process.ts'

const archive = join(toolsFolder, `kafka-classes-${kafkaVersion}.jsa`)
/** The JVM's own log would be mixed with the output of the programs. */
const options = ['-Xmx256m', ...SHORT_LIVED_JVM, '-Xlog:disable']

/**
 * Returns the `java` options for short-lived programs that use Kafka's classes; a class or source
 * file follows them.
 */
export function kafkaJava(): string[] {
  return [...options, `-XX:SharedArchiveFile=${archive}`, '-cp', kafkaClasspath()]
}

/**
 * Creates a class data sharing archive for Kafka's tools, which halves their start-up time. Without
 * it, or with another version of Java, they still work.
 */
export async function archiveClasses(address: string): Promise<void> {
  if (existsSync(archive)) return
  const topic = ['--topic', `classes-${process.pid}`]
  const commands = [
    ['org.apache.kafka.tools.TopicCommand', '--create', ...topic],
    ['org.apache.kafka.tools.ConfigCommand', '--describe', '--entity-type', 'topics'],
    ['org.apache.kafka.tools.consumer.group.ConsumerGroupCommand', '--list'],
    ['org.apache.kafka.tools.VerifiableProducer', '--max-messages', '1', ...topic],
    [
      'org.apache.kafka.tools.consumer.ConsoleConsumer',
      ...['--from-beginning', '--max-messages', '1', ...topic],
    ],
    ['org.apache.kafka.tools.TopicCommand', '--delete', ...topic],
  ]
  const input = commands
    .map((words) => `${[...words, '--bootstrap-server', address].join('\t')}\n`)
    .join('')
  const unfinished = `${archive}.unfinished`
  const program = ['-cp', kafkaClasspath(), join(compatFolder, 'java/Tools.java')]
  await run('java', [...options, `-XX:ArchiveClassesAtExit=${unfinished}`, ...program], { input })
  renameSync(unfinished, archive)
}
