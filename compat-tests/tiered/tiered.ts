// Tiered storage in SeaweedFS, beside Apache Kafka with its store for tests.
import { print } from '../runner/check.ts'
import { seaweedVersion, startSeaweed } from '../servers/seaweed.ts'
import { answersOfKafka, compareAnswers } from './answers.ts'
import { tierThroughFaults } from './faults.ts'
import { makeMistakes } from './mistakes.ts'

print({ client: 'tiered storage in SeaweedFS', version: seaweedVersion })
const [seaweed, ofKafka] = await Promise.all([startSeaweed(), answersOfKafka()])
try {
  await compareAnswers(seaweed, ofKafka)
  await makeMistakes(seaweed)
  await tierThroughFaults(seaweed)
} finally {
  await seaweed.dispose()
}
process.exit()
