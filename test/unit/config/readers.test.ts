import { describe, expect, it } from 'vitest'
import { boundOf, brokerKeyRows, groupKeyRows, isBrokerKey } from '../../../src/config/keys.ts'
import { sourcesBelow } from '../../repository/sources.ts'

describe('keys and the modules that read them', () => {
  // All modules, and the files of config that read keys for them.
  const code = sourcesBelow('src')
    .filter(
      ({ path }) =>
        !path.startsWith('src/config/') ||
        /\/(listeners|node-memory|recovery-timeout|tiering)\.ts$/.test(path),
    )
    .map(({ text }) => text)
    .join('\n')
  const isRead = (key: string) => code.includes(`'${key}'`)
  const synonyms = new Set(
    [...brokerKeyRows.values()].flatMap((row) => row.synonyms?.map(({ key }) => key) ?? []),
  )
  const bounds = new Set(
    [...groupKeyRows.values()].flatMap((row) => [boundOf(row, 'min'), boundOf(row, 'max')]),
  )

  it('a key without the mark `effect` is read by some module', () => {
    const unread = [...brokerKeyRows]
      .filter(([key, row]) => row.effect === undefined && !synonyms.has(key))
      .filter(
        ([key, row]) => ![key, row.topicKey, row.groupKey].some((name) => name && isRead(name)),
      )
      .map(([key]) => key)
      .filter((key) => isBrokerKey(key) && !bounds.has(key))
    expect(unread).toEqual([])
  })

  it('a key with the mark `effect` is read by no module', () => {
    // kafka-metadata-quorum reads the first one in the files of Apache Kafka; the other goes to the
    // codec, which has only one level.
    const exceptions = ['metadata.log.dir', 'compression.lz4.level']
    // These only decide what `ottla.like` refuses.
    exceptions.push(
      'log.cleaner.threads',
      'log.message.downconversion.enable',
      'log.message.format.version',
    )
    const read = [...brokerKeyRows].filter(
      ([key, row]) =>
        row.effect !== undefined &&
        [key, row.topicKey, row.groupKey].some((name) => name && isRead(name)),
    )
    expect(read.map(([key]) => key).sort()).toEqual(exceptions.sort())
  })
})
