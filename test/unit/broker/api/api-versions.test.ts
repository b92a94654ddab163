import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import { apiVersionsHandler } from '../../../../src/broker/api/handlers/api-versions.ts'
import { metadata } from '../../../../src/broker/api/handlers/metadata.ts'
import { now, startNode, topic } from '../controller/fixtures.ts'
import { client } from './admin-fixtures.ts'
import { versions } from './handler-client.ts'

const apiVersions = apiVersionsHandler(() => table)
const table: ApiTable = {
  ApiVersions: { versions: [0, 5], handle: apiVersions },
  Metadata: { versions: [0, 13], handle: metadata },
}
const send = client('ApiVersions', apiVersions)

const someone = { clientSoftwareName: 'kafkajs', clientSoftwareVersion: '2.2.4' }

describe('ApiVersions', () => {
  it.each(versions(0, 5))('v%i returns the API table, ordered by key', async (version) => {
    const node = await startNode()
    const response = await send(node, version, version >= 3 ? someone : {})
    expect(response.errorCode).toBe(ErrorCode.NONE)
    expect(response.apiKeys).toEqual([
      { apiKey: 3, minVersion: 0, maxVersion: 13 },
      { apiKey: 18, minVersion: 0, maxVersion: 5 },
    ])
    expect(response.throttleTimeMs).toBe(0)
  })

  it('v3: omits supported features with minimum 0, on which Java clients 3.x fail; v4 includes them', async () => {
    const node = await startNode()
    const v3 = await send(node, 3, someone)
    expect(v3.supportedFeatures.map(({ minVersion }) => minVersion)).not.toContain(0)
    expect(v3.supportedFeatures.map(({ name }) => name)).toContain('metadata.version')
    const v4 = await send(node, 4, someone)
    expect(v4.supportedFeatures.map(({ name }) => name)).toContain('transaction.version')
  })

  it('v3: the epoch of the finalized features never decreases', async () => {
    const node = await startNode()
    const before = await send(node, 3, someone)
    expect(before.finalizedFeatures).toEqual([
      { name: 'metadata.version', minVersionLevel: 25, maxVersionLevel: 25 },
      { name: 'transaction.version', minVersionLevel: 2, maxVersionLevel: 2 },
      { name: 'group.version', minVersionLevel: 1, maxVersionLevel: 1 },
      { name: 'share.version', minVersionLevel: 1, maxVersionLevel: 1 },
      { name: 'streams.version', minVersionLevel: 1, maxVersionLevel: 1 },
    ])
    await node.controller.topics.createTopics([topic('a')], now)
    const after = await send(node, 3, someone)
    expect(before.finalizedFeaturesEpoch).toBeGreaterThanOrEqual(0)
    expect(after.finalizedFeaturesEpoch).toBeGreaterThanOrEqual(before.finalizedFeaturesEpoch)
  })

  it('v3: rejects unprintable client names with INVALID_REQUEST, and accepts unusual ones', async () => {
    const node = await startNode()
    const code = async (clientSoftwareName: string, clientSoftwareVersion: string) =>
      (await send(node, 3, { clientSoftwareName, clientSoftwareVersion })).errorCode
    expect(await code('', '1')).toBe(ErrorCode.INVALID_REQUEST)
    expect(await code('a\nb', '1')).toBe(ErrorCode.INVALID_REQUEST)
    expect(await code('a', 'x'.repeat(300))).toBe(ErrorCode.INVALID_REQUEST)
    expect(await code('my_client+fork', 'v1.2 (beta)')).toBe(ErrorCode.NONE)
  })

  it('v5: returns REBOOTSTRAP_REQUIRED to clients that expect another node', async () => {
    const node = await startNode()
    const { clusterId } = node.store.current
    const code = async (target: { clusterId: string | null; nodeId: number }) =>
      (await send(node, 5, { ...someone, ...target })).errorCode
    expect(await code({ clusterId, nodeId: 1 })).toBe(ErrorCode.NONE)
    expect(await code({ clusterId, nodeId: 2 })).toBe(ErrorCode.REBOOTSTRAP_REQUIRED)
    expect(await code({ clusterId: 'other', nodeId: 1 })).toBe(ErrorCode.REBOOTSTRAP_REQUIRED)
    expect(await code({ clusterId, nodeId: -1 })).toBe(ErrorCode.INVALID_REQUEST)
    expect(await code({ clusterId: null, nodeId: 1 })).toBe(ErrorCode.INVALID_REQUEST)
  })
})
