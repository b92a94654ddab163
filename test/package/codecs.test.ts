import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { BrokerClient } from '../broker-client.ts'
import { HOST } from '../host.ts'
import { compressedCases } from '../hostile/compressed-batches.ts'
import { INSTALLS, Project, TIMEOUT_MS } from './project.ts'

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd']

/** Real text, in batches that are long enough for the native packages. */
const TEXT = readFileSync(new URL('../../LICENSE', import.meta.url), 'utf8')
const LINES = TEXT.split(/\r?\n/).filter((line) => line.trim() !== '')
const keyed = (round: number) => LINES.map((line, index) => `${index}|${round} ${line}\n`).join('')
const PRINT_KEYED = '--from start -e -f %k|%v\\n'

describe.each(INSTALLS)('the package, installed $how', { timeout: TIMEOUT_MS }, ({ flags }) => {
  const project = new Project(flags)

  async function serve(directory: string): Promise<string> {
    const options = ['--host', HOST, '-p', '0', '--set=log.cleaner.backoff.ms=50']
    const { addresses } = await project.start('serve', '--data-dir', directory, ...options).ready()
    return addresses[0]!
  }

  /** Returns the codec and the size of the first batch of a topic, from its file. */
  function storedIn(directory: string, topic: string) {
    const bytes = readFileSync(project.path(directory, `${topic}-0`, '00000000000000000000.log'))
    return { codec: CODECS[(bytes[22]! & 7) - 1], sizeBytes: bytes.readInt32BE(8) }
  }

  it.each(CODECS)('compacts %s, and converts to and from it', async (codec) => {
    const address = await serve(codec)
    const ottla = (line: string, input?: string) => project.ottla(`${line} -b ${address}`, input)
    const compacted = '-c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0'
    await ottla(`topic create compacted ${compacted}`)
    await ottla(`topic create converted -c compression.type=${codec}`)
    await ottla('topic create plain -c compression.type=uncompressed')

    // The cleaner has to take the batch apart, and to compress its second half again.
    await ottla(`produce compacted -K | -z ${codec}`, keyed(1) + keyed(2))
    await ottla(`produce compacted -K | -z ${codec}`, 'last|one\n')
    await expect.poll(() => ottla(`consume compacted ${PRINT_KEYED}`)).toBe(`${keyed(2)}last|one\n`)

    await ottla('produce converted -K |', keyed(3))
    expect(await ottla(`consume converted ${PRINT_KEYED}`)).toBe(keyed(3))
    await ottla(`produce plain -K | -z ${codec}`, keyed(4))
    expect(await ottla(`consume plain ${PRINT_KEYED}`)).toBe(keyed(4))

    const plain = storedIn(codec, 'plain')
    expect(plain.codec).toBeUndefined()
    for (const topic of ['compacted', 'converted']) {
      expect(storedIn(codec, topic).codec).toBe(codec)
      expect(storedIn(codec, topic).sizeBytes).toBeLessThan(0.8 * plain.sizeBytes)
    }
  })

  it('takes good batches of other compressors, and refuses bad ones', async () => {
    const address = await serve('cases')
    await project.ottla(`topic create t -b ${address}`)
    const client = await BrokerClient.connect(Number(address.split(':')[1]), HOST)
    let count = 0
    for (const { name, batch, offsets } of compressedCases()) {
      const topicData = [{ name: 't', partitionData: [{ index: 0, records: batch }] }]
      const { responses } = await client.send('Produce', 9, {
        acks: 1,
        timeoutMs: 30_000,
        topicData,
      })
      expect(responses[0]?.partitionResponses[0]?.errorCode === 0, name).toBe(offsets > 0)
      count += offsets
    }
    client.close()
    const keys = await project.ottla(`consume t --from start -e -f %k -b ${address}`)
    expect(keys).toBe('k'.repeat(count))
  })

  it('shows every codec in broker.records()', async () => {
    const code = `
      import { spawn } from 'node:child_process'
      import { once } from 'node:events'
      import { startBroker } from 'ottla'
      const broker = await startBroker()
      const texts = []
      for (const codec of ${JSON.stringify(CODECS)}) {
        const produce = ['produce', codec, '-z', codec, '-b', broker.bootstrapServers]
        const child = spawn(process.execPath, [${JSON.stringify(project.main)}, ...produce])
        child.stdin.end(${JSON.stringify(keyed(1))})
        await once(child, 'close')
        texts.push((await broker.records(codec)).map((record) => record.text() + '\\n').join(''))
      }
      await broker.close()
      console.log(JSON.stringify(texts))`
    const texts = JSON.parse(await project.node([project.write('records.mjs', code)]))
    expect(texts).toEqual(CODECS.map(() => keyed(1)))
  })

  it('reads zstd without WebAssembly', async () => {
    const address = await serve('jitless')
    await project.ottla(`produce t -K | -z zstd -b ${address}`, keyed(1))
    const consume = `consume t ${PRINT_KEYED} -b ${address}`.split(' ')
    expect(await project.node(['--jitless', project.main, ...consume])).toBe(keyed(1).trim())
  })
})
