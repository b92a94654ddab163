// Compares Ottla under `ottla.like` with the real broker of each release: the recorded facts, and
// the answers to seeded sequences of requests. OTTLA_TEST_SEED is the first seed, OTTLA_TEST_RUNS
// the number of seeds, and OTTLA_TEST_RELEASE selects one release.
import assert from 'node:assert/strict'
import { factsOf, recordedLines } from '../../src/config/like/facts.ts'
import { RELEASES, type Release } from '../../src/config/like/releases.ts'
import { check, print } from '../runner/check.ts'
import { startOttla } from '../servers/ottla.ts'
import { compare } from './answers.ts'
import { connect, SETTINGS, startRelease } from './brokers.ts'
import { isKnown } from './known-differences.ts'
import { readFacts } from './read-facts.ts'
import { runSequence, THEMES } from './sequences.ts'
import { prepare } from './session.ts'
import { VERSIONS } from './versions.ts'

const { OTTLA_TEST_SEED = '1', OTTLA_TEST_RUNS = '20', OTTLA_TEST_RELEASE } = process.env
const seeds = Array.from(
  { length: Number(OTTLA_TEST_RUNS) },
  (_, at) => Number(OTTLA_TEST_SEED) + at,
)

async function compareAnswers(release: Release, addresses: readonly string[]): Promise<void> {
  await Promise.all(addresses.map(prepare))
  let [answers, known] = [0, 0]
  for (const theme of THEMES) {
    await check(theme.area, `${release} answers alike: ${theme.name}`, async () => {
      const found = new Map<string, string>()
      for (const seed of seeds) {
        const [theirs = [], ours = []] = await Promise.all(
          addresses.map((address) => runSequence(address, factsOf(release), theme, seed)),
        )
        const { differences, compared } = compare(theirs, ours)
        answers += compared
        for (const difference of differences) {
          const { kind, summary, story } = difference
          if (isKnown(release, difference)) known++
          else if (!found.has(summary)) found.set(summary, `${kind}, seed ${seed}:\n${story}`)
        }
      }
      assert.ok(found.size === 0, [...found].flat().join('\n'))
    })
  }
  process.stdout.write(`${release}: ${answers} answers compared, ${known} with known differences\n`)
}

print({ client: 'Apache Kafka beside --like', version: Object.values(VERSIONS).join(', ') })
const releases = RELEASES.filter((release) => release === (OTTLA_TEST_RELEASE ?? release))
assert.ok(releases.length > 0, `OTTLA_TEST_RELEASE must be one of ${RELEASES.join(', ')}`)
for (const release of releases) {
  const kafka = await startRelease(release)
  const ottla = await startOttla({ ...SETTINGS, 'ottla.like': release, 'ottla.flush.policy': 'os' })
  await check('metadata', `${release} has the recorded facts`, async () => {
    const connection = await connect(kafka.address)
    const facts = await readFacts(connection).finally(() => connection.close())
    assert.deepEqual(recordedLines(release).sort(), facts)
  })
  await compareAnswers(release, [kafka.address, ottla.address])
  await Promise.all([kafka.dispose(), ottla.dispose()])
}
