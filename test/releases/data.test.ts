import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { connected } from '../connected.ts'
import { built } from '../unit/cli/process.ts'
import { extract, RELEASES, recorded } from './archives.ts'
import { contentOf, kafkaOf, LOGIN, resume } from './content.ts'
import { DEPLOYMENTS } from './deployments.ts'

describe.each(RELEASES)('data of release %s', (release) => {
  it.each(Object.entries(DEPLOYMENTS))(
    '%s opens whole, and takes more',
    async (name, deploy) => {
      const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      extract(release, name, folder)
      const deployment = await deploy(built, folder)
      onTestFinished(() => deployment.end())

      await resume(deployment)
      const content = await contentOf(deployment)
      // Later releases may show more fields.
      expect(content).toMatchObject(recorded<object>(release, name))
      expect(content.payments).toEqual({
        all: 'committed\naborted\nopen\nresumed\n',
        committed: 'committed\nresumed\n',
      })

      const unchecked = await deployment
        .ottla('consume', 'unchecked', '--from', 'start', '-e')
        .end()
      expect(unchecked.stdout).toBe('before\nafter\n')
      expect(unchecked.stderr).toContain('the batch at offset 1 of unchecked-0 cannot be read')

      const shop = await connected(kafkaOf(deployment.saslBrokers, LOGIN).producer())
      const messages = [{ value: 'new', partition: 0 }]
      expect(await shop.send({ topic: 'orders', messages })).toMatchObject([{ errorCode: 0 }])
      await expect(shop.send({ topic: 'payments', messages })).rejects.toThrow(/not authorized/i)
    },
    180_000,
  )
})
