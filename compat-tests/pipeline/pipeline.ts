// The guide's pipeline on PostgreSQL, and then a year of its life. The arguments are seeds. With an
// odd one, the source does not compact its topics. With --pooled, the connectors share PgBouncer in
// transaction mode with an application, and standbys are promoted.
import { parseArgs } from 'node:util'
import { check, print } from '../runner/check.ts'
import { startPgBouncer } from '../servers/pgbouncer.ts'
import { postgresVersion } from '../servers/postgres.ts'
import { Site } from './site.ts'
import { Year } from './year.ts'

const {
  values: { pooled },
  positionals,
} = parseArgs({ options: { pooled: { type: 'boolean' } }, allowPositionals: true })

print({ client: 'a pipeline through a year on PostgreSQL', version: postgresVersion })
for (const seed of positionals.map(Number)) {
  const [site, isCompacted] = [new Site(), seed % 2 === 0]
  const topics = isCompacted ? 'compacted topics' : 'the default retention'
  const edit = (text: string) =>
    (isCompacted ? text : text.replace(/^topic\.creation.*\n/m, '')).replace(
      /^slot\.name=.*\n/m,
      // The year adds columns with defaults and tables with rows, and follows their notices.
      `$&ottla.tolerated.gaps=all\n${pooled ? 'slot.failover=true\n' : ''}`,
    )
  try {
    await site.start()
    if (pooled) site.pooler = await startPgBouncer(site.server, 'transaction')
    await check('transactions', `the guide's steps give its output, with ${topics}`, () =>
      site.followGuide(edit),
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
