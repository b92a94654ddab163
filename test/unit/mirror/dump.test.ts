import { expect, it } from 'vitest'
import { encodeMetadataRecord } from '#protocol'
import { showBatch } from '../../../src/cli/logs/batch-lines.ts'
import { styleFor } from '../../../src/cli/style.ts'
import { buildBatch } from '../../../src/records/build.ts'

it('dumps the metadata log without the credentials of a mirror', async () => {
  const value = encodeMetadataRecord({
    type: 'MirrorRecord',
    name: 'old',
    sourceClusterId: 'kafka',
    properties: new Map([
      ['sasl.username', 'ann'],
      ['sasl.password', 'ann-secret'],
    ]),
    topics: [],
    patterns: ['.*'],
    excludedPatterns: [],
    copiesAcls: true,
    isStopped: false,
    stoppedTopics: [],
  })
  const bytes = buildBatch({ records: [{ key: null, value }], timestampMs: 1 })
  const lines: string[] = []
  const out = { line: async (text = '') => void lines.push(text) }
  const batch = { bytes, at: 0, position: 0, size: bytes.length }
  await showBatch(out, styleFor(false), batch, { batches: true, records: true })
  expect(lines.join()).toMatch(/sasl\.username.*ann.*sasl\.password.*\[hidden]/)
  expect(lines.join()).not.toContain('secret')
})
