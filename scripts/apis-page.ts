import { ApiKey, type ApiName } from '#protocol'
import { apis, controllerApis } from '../src/broker/api/table.ts'
import { wrapText } from '../src/cli/columns.ts'

const INTRODUCTION = `# APIs

Written by \`npm run docs\` from \`src/broker/api/table.ts\`; do not edit.

These are the Kafka APIs that a broker serves. A request of any other API or version closes its
connection, except ApiVersions, which is answered with the supported versions.
[Differences from Kafka](differences-from-kafka.md#apis) names the APIs that are missing.

Old versions are those of clients from before Kafka 0.11, which Kafka 4 no longer serves.
\`ottla.old.clients.enable=false\` turns them off. Produce is still advertised from version 0, because
librdkafka before 2.12 compresses only then (KAFKA-18659).

Each line has the name of an API, its key in parentheses, and its versions.

`

const range = (lowest: number, highest: number): string =>
  lowest === highest ? `${lowest}` : `${lowest}–${highest}`

function line(name: ApiName): string {
  const row = apis[name]
  if (row === undefined) return ''
  const { versions, modernFrom, enabledBy, nodesOnly } = row
  const notes = [
    modernFrom !== undefined && `old: ${range(versions[0], modernFrom - 1)}`,
    nodesOnly && 'only between nodes, not advertised',
    row.isUnadvertised && 'for the command `ottla`, not advertised',
    enabledBy && `only with \`${enabledBy}\``,
  ].filter(Boolean)
  return `- ${name} (${ApiKey[name]}): ${[range(...versions), ...notes].join('; ')}\n`
}

/** Returns the text of docs/reference/apis.md. */
export function apisPage(): string {
  const names = (Object.keys(apis) as ApiName[]).sort((one, other) => ApiKey[one] - ApiKey[other])
  const ofControllers = names.filter((name) => name in controllerApis)
  const sentence = `A controller listener serves these APIs too (KIP-919): ${ofControllers.join(', ')}.`
  return `${INTRODUCTION}${names.map(line).join('')}\n${wrapText(sentence, 100).join('\n')}\n`
}
