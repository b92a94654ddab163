// A broker with wrong settings for its bucket says so, serves its clients, and deletes nothing.
import assert from 'node:assert/strict'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import { credentials, type Seaweed } from '../servers/seaweed.ts'
import { until } from '../servers/until.ts'
import { eagerTiering } from './answers.ts'

const WRONG_SECRET = 'not-the-secret-of-the-bucket'
const MISTAKES = [
  ['a wrong bucket', 'ottla.remote.storage.url', 's3://other', 'the bucket does not exist'],
  ['a wrong secret', 'ottla.remote.storage.secret.access.key', WRONG_SECRET, 'secret key is wrong'],
] as const

export async function makeMistakes(seaweed: Seaweed): Promise<void> {
  for (const [what, key, value, reason] of MISTAKES) {
    await check('admin', `${what} is named in the log, and no record is lost`, async () => {
      const settings = { ...eagerTiering, ...seaweed.settingsFor('mistakes'), [key]: value }
      const broker = await startOttla(settings)
      const ottla = async (line: string, input = '') => {
        const words = [ottlaMain, ...line.split(' '), '-b', broker.address]
        return String((await run(process.execPath, words, { input })).stdout)
      }
      try {
        await ottla('topic create t -p 1 -c remote.storage.enable=true -c local.retention.ms=1')
        await ottla('produce t', 'a\nb\n')
        await until(`the log says: ${reason}`, () => broker.log().includes(reason))
        assert.equal(await ottla('consume t --from start --exit'), 'a\nb\n')
        const shown = broker.log() + (await ottla('config get --broker 1 --all'))
        assert(shown.includes('ottla.remote.storage.secret.access.key'))
        assert(!shown.includes(WRONG_SECRET) && !shown.includes(credentials.secretAccessKey))
      } finally {
        await broker.dispose()
      }
    })
  }
}
