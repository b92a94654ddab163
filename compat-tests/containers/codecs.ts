import { equal, match } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import { withContainer } from './docker.ts'
import { image } from './images.ts'

const NUMBERS = 'seq 5000 | sed "s/.*/&:number &/"'

/** The image has a copy of the package of its own. */
export function codecs(): Promise<void> {
  return check('compression', 'every codec is checked, converted and read in the image', () =>
    withContainer([image], async (container) => {
      await container.says('Kafka Server started')
      const shell = (line: string) => container.execute('bash', '-o', 'pipefail', '-c', line)
      const names = ['gzip', 'snappy', 'lz4', 'zstd']
      for (const [index, sent] of names.entries()) {
        const stored = names.at(index - 1)
        const configs = `-c cleanup.policy=compact -c compression.type=${stored}`
        await shell(`ottla topic create t${index} ${configs}`)
        await shell(`${NUMBERS} | ottla produce t${index} -K : -z ${sent}`)
        const read = `ottla consume t${index} --from start -e -f '%k:%v\\n'`
        equal(await shell(`${read} | cksum`), await shell(`${NUMBERS} | cksum`))
        const batches = await shell(`ottla logs dump --batches /var/lib/kafka/data/t${index}-0`)
        match(batches, new RegExp(`\\b${stored}\\b`))
      }
      await shell(`cd /opt/ottla && node -e 'require("snappy"), require("lz4-napi")'`)
    }),
  )
}
