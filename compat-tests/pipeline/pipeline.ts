// The guide's pipeline on PostgreSQL, and then a year of its life. The arguments are seeds. With an
// odd one, the source does not compact its topics.
import { check, print } from '../runner/check.ts'
import { postgresVersion } from '../servers/postgres.ts'
import { Site } from './site.ts'
import { Year } from './year.ts'

print({ client: 'a pipeline through a year on PostgreSQL', version: postgresVersion })
for (const seed of process.argv.slice(2).map(Number)) {
  const [site, isCompacted] = [new Site(), seed % 2 === 0]
  const topics = isCompacted ? 'compacted topics' : 'the default retention'
  try {
    await site.start()
    await check('transactions', `the guide's steps give its output, with ${topics}`, () =>
      site.followGuide((text) => (isCompacted ? text : text.replace(/^topic\.creation.*\n/m, ''))),
    )
    await check('transactions', `a year with ${topics}, seed ${seed}`, async () => {
      const year = new Year(site, seed, isCompacted)
      await year.live().catch((error) => {
        console.log(site.broker.log())
        throw error
      })
      console.log(year.counts)
    })
  } finally {
    await site.dispose()
  }
}
