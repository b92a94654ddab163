import {
  brokerKeyFacts,
  clientMetricsKeyFacts,
  groupKeyFacts,
  type KeyFacts,
  topicKeyFacts,
} from '../src/config/key-facts.ts'
import {
  clientMetricsKeyRows,
  groupKeyRows,
  type OverridingRow,
  topicKeyRows,
} from '../src/config/keys.ts'

/** Returns the content of docs/reference/configuration.md. */
export function keysPage(): string {
  return `# Configuration keys

Written by \`npm run docs\` from \`src/config/keys\`; do not edit.

Set a broker key in a properties file (\`--config\`), by a variable (\`KAFKA_NUM_PARTITIONS\` for
\`num.partitions\`) or with \`--set num.partitions=3\`. The last of these wins. \`ottla config set\`
changes dynamic keys while the broker runs. A key without a default is unset or empty.

Each section ends with the keys that are accepted without effect. "Not implemented" keys cause a
warning. "Not applicable" keys configure something that Ottla does not have, such as Java's threads.
\`ottla config keys NAME\` explains these keys too.

## Topics

A topic inherits each value that it does not set from the broker key in the parentheses.

${section(topicKeyFacts(), (facts) => overridingLine(facts, topicKeyRows))}

## Groups

Set these with \`ottla config set --group\`. A group inherits from the broker as a topic does.

${section(groupKeyFacts(), (facts) => overridingLine(facts, groupKeyRows))}

## Client metrics

Set these with \`ottla kafka-client-metrics\`. They need \`ottla.client.telemetry.enable=true\`.

${section(clientMetricsKeyFacts(), (facts) => overridingLine(facts, clientMetricsKeyRows))}

## Brokers

A key belongs to one node, unless it is [cluster-wide](../operating/cluster.md#settings).

${section(brokerKeyFacts(), brokerLine)}
`
}

function section(keys: readonly KeyFacts[], lineOf: (facts: KeyFacts) => string): string {
  const having = (effect: string) => keys.filter((facts) => facts.effect === effect)
  const unused = [...new Set(keys.map(({ effect }) => effect))].filter(Boolean).map((effect) => {
    const names = having(effect).map(({ name }) => `\`${name}\``)
    return `Accepted, but **${effect}**:\n${names.join(',\n')}.`
  })
  return [having('').map(lineOf).join('\n'), ...unused].join('\n\n')
}

/** Formats a broker key. If a topic or group key has the same text, the line refers to that key. */
function brokerLine(facts: KeyFacts): string {
  for (const [anchor, rows] of Object.entries({ topics: topicKeyRows, groups: groupKeyRows })) {
    const same = [...rows].find(([, row]) => row.brokerKey === facts.name && row.doc === facts.doc)
    if (same !== undefined) return line({ ...facts, doc: `See [\`${same[0]}\`](#${anchor}).` }, [])
  }
  return line(facts, [])
}

function overridingLine(facts: KeyFacts, rows: ReadonlyMap<string, OverridingRow>): string {
  const brokerKey = rows.get(facts.name)?.brokerKey
  return line({ ...facts, dynamic: '' }, brokerKey === undefined ? [] : [`\`${brokerKey}\``])
}

function line({ name, type, valid, dynamic, doc, ...facts }: KeyFacts, more: string[]) {
  const isUnset = facts.default === 'none' && !valid.split(', ').includes('none')
  const remarks = [
    type,
    ...(valid === '' ? [] : [`\`${valid}\``]),
    ...(isUnset ? [] : [`default \`${facts.default}\``]),
    ...(dynamic === '' ? [] : [dynamic === 'yes' ? 'dynamic' : `dynamic ${dynamic}`]),
    ...(facts.scope === 'cluster' ? ['cluster-wide'] : []),
    ...more,
  ]
  return `- \`${name}\` (${remarks.join('; ')}): ${doc.replace(/__\w+/g, '`$&`')}`
}
