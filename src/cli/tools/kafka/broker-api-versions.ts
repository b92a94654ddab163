import { clientCodecs } from '#protocol'
import type { BrokerConnection } from '../../../client/broker-connection.ts'
import { orOutage } from '../../../client/partial-reads.ts'
import { clientApis } from './api-names.ts'
import { connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'

export const command: KafkaTool = {
  options: connectionOptions,
  className: 'org.apache.kafka.tools.BrokerApiVersionsCommand',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const client = await connect(options, context)
    const nodes = await client.withRetries(() => client.nodes())
    for (const { id, host, port, rack } of nodes) {
      const found = await orOutage(client, () => client.broker(id))
      const answer = found instanceof Error ? `ERROR: ${found.message}` : versionsOf(found)
      context.print(`${host}:${port} (id: ${id} rack: ${rack} isFenced: false) -> ${answer}`)
    }
  },
}

function versionsOf({ apiVersions }: BrokerConnection): string {
  const offered = new Map(apiVersions.apiKeys.map((range) => [range.apiKey, range]))
  const keys = [...new Set([...clientApis.keys(), ...offered.keys()])].sort((a, b) => a - b)
  const lines = keys.map((key) => {
    const name = `${clientApis.get(key) ?? 'UNKNOWN'}(${key})`
    const range = offered.get(key)
    if (range === undefined) return `\t${name}: UNSUPPORTED`
    const { minVersion, maxVersion } = range
    const versions = minVersion === maxVersion ? `${minVersion}` : `${minVersion} to ${maxVersion}`
    return `\t${name}: ${versions} [usable: ${usable(key, minVersion, maxVersion)}]`
  })
  return `(\n${lines.join(',\n')}\n)`
}

/** Returns the newest version that this client supports too. */
function usable(apiKey: number, minVersion: number, maxVersion: number): string {
  const codec = Object.values(clientCodecs).find((each) => each.apiKey === apiKey)
  const newest = codec?.newestVersion ?? maxVersion
  return newest < minVersion ? 'none' : String(Math.min(newest, maxVersion))
}
