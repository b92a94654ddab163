// Writes src/config/like/recorded from the real broker of each release:
//   node compat-tests/like/record.ts
import { writeFileSync } from 'node:fs'
import { RELEASES } from '../../src/config/like/releases.ts'
import { connect, startRelease } from './brokers.ts'
import { readFacts } from './read-facts.ts'
import { VERSIONS } from './versions.ts'

/** The releases that have each fact. */
const facts = new Map<string, string[]>()
for (const release of RELEASES) {
  const kafka = await startRelease(release)
  try {
    const connection = await connect(kafka.address)
    for (const fact of await readFacts(connection)) {
      facts.getOrInsertComputed(fact, () => []).push(release.replace('kafka-', ''))
    }
    connection.close()
  } finally {
    await kafka.dispose()
  }
}

function write(file: string, constant: string, isWanted: (fact: string) => boolean): void {
  const lines = [...facts.keys()]
    .filter(isWanted)
    .sort()
    .map((fact) => {
      const releases = facts.get(fact) ?? []
      return `${releases.length === RELEASES.length ? '*' : releases.join(',')} ${fact}`
    })
  const text = [
    `// Written by compat-tests/like/record.ts from Apache Kafka ${Object.values(VERSIONS).join(', ')}.`,
    '// ../facts.ts explains the lines.',
    `export const ${constant}: string = \``,
    ...lines.map((line) => line.replace(/[\\`]|\$(?=\{)/g, '\\$&')),
    '`\n',
  ]
  writeFileSync(new URL(`../../src/config/like/recorded/${file}`, import.meta.url), text.join('\n'))
}

write('broker-keys.ts', 'BROKER_KEYS', (fact) => fact.startsWith('broker '))
write('apis-and-resources.ts', 'APIS_AND_RESOURCES', (fact) => !fact.startsWith('broker '))
