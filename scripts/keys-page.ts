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

/** Ranges that say no more than that a number is positive, or not negative, or a port. */
const PLAIN_RANGES = ['>= 0', '>= 1', '0 to 2147483647', '1 to 2147483647', '0 to 65535']

/** Broker keys whose descriptions share a text, which the page says once for all of them. */
interface Family {
  readonly heading: string
  readonly introduction: string
  readonly shared: RegExp
}

const FAMILIES: readonly Family[] = [
  {
    heading: 'Ports',
    introduction: `A port is closed unless its key is set, and 0 stands for any free port. The port of a service is on
the address of [its listener](#listeners-of-services).`,
    shared:
      /(, on the address of ottla\.\w+\.listener)?; 0 for any free port|(?<=any free port.*) Unset: (none|no metrics)\.$/g,
  },
  {
    heading: 'Listeners of services',
    introduction: `Each key names the listener whose address, TLS settings, users, ACLs and quotas its service shares.
If it is unset, that is the first listener that is not reserved for other brokers.`,
    shared: /^Name of the listener whose address, TLS settings, users, ACLs and quotas .*/,
  },
  {
    heading: 'Chaos and check',
    introduction: 'Each key does the same as an option of [`ottla serve`](cli.md#ottla-serve).',
    shared: /^.*, like (?=`--(chaos|check|seed))/,
  },
  {
    heading: 'Windows of quotas',
    introduction: 'A quota is measured over a number of samples, each of which has a duration.',
    shared: /^(Number of samples kept for|Duration of one sample of) .*quota.*/,
  },
  {
    heading: 'Internal topics',
    introduction: `These set the partitions, replicas and configs of \`__consumer_offsets\`, \`__share_group_state\` and
\`__transaction_state\`. A replication factor counts when the topic is created.`,
    shared: /^(Number of partitions|Replication factor|[a-z.]+) of __\w+( when it is created)?\. ?/,
  },
  {
    heading: 'Bounds of group keys',
    introduction: 'These are the lowest and the highest values that can be configured for a group.',
    shared: /^(Minimum|Maximum) .* that can be configured for a \w+ group\.$/,
  },
]

/** Returns the content of docs/reference/configuration.md. */
export function keysPage(): string {
  const brokerKeys = brokerKeyFacts().filter((facts) => !isListedWithHeir(facts))
  const withoutFamily = brokerKeys.filter((facts) => familyOf(facts) === undefined)
  return `# Configuration keys

Written by \`npm run docs\` from \`src/config/keys\`; do not edit.

Set a broker key in a properties file (\`--config\`), by a variable (\`KAFKA_NUM_PARTITIONS\` for
\`num.partitions\`) or with \`--set num.partitions=3\`. The last of these wins. \`ottla config set\`
changes dynamic keys while the broker runs.

Each key is shown with its default, as \`KEY=DEFAULT\`. A key without a default is unset or empty.
A key takes a whole number, unless its type, its values or its default say otherwise.
\`ottla config keys NAME\` shows the exact type and range.

Some keys are accepted without effect. "Not implemented" keys cause a warning. "Not applicable" keys
configure something that Ottla does not have, such as Java's threads.

## Topics

A topic inherits each value that it does not set from the broker key in the parentheses. These
broker keys are dynamic and cluster-wide.

${section(topicKeyFacts(), (facts) => overridingLine(facts, topicKeyRows))}

## Groups

Set these with \`ottla config set --group\`. A group inherits from the broker as a topic does. These
broker keys are cluster-wide, but not dynamic.

${section(groupKeyFacts(), (facts) => overridingLine(facts, groupKeyRows))}

## Client metrics

Set these with \`ottla kafka-client-metrics\`. They need \`ottla.client.telemetry.enable=true\`.

${section(clientMetricsKeyFacts(), (facts) => overridingLine(facts, clientMetricsKeyRows))}

## Brokers

A key belongs to one node, unless it is [cluster-wide](../operating/cluster.md#settings). The keys
that [topics](#topics) and [groups](#groups) inherit are listed there.

${section(withoutFamily, (facts) => line(facts, []))}

${FAMILIES.map((family) => familySection(family, brokerKeys)).join('\n\n')}
`
}

function familyOf({ doc, effect }: KeyFacts): Family | undefined {
  return FAMILIES.find(({ shared }) => effect === '' && doc.search(shared) !== -1)
}

function familySection(family: Family, keys: readonly KeyFacts[]): string {
  const members = keys.filter((facts) => familyOf(facts) === family)
  const areClusterWide = members.every(({ scope }) => scope === 'cluster')
  const lines = members.map((facts) => {
    const scope = areClusterWide ? undefined : facts.scope
    return line({ ...facts, scope, doc: facts.doc.replace(family.shared, '') }, [])
  })
  const note = areClusterWide ? '\nAll of these keys are cluster-wide.' : ''
  return `### ${family.heading}\n\n${family.introduction}${note}\n\n${lines.join('\n')}`
}

function section(keys: readonly KeyFacts[], lineOf: (facts: KeyFacts) => string): string {
  const having = (effect: string) => keys.filter((facts) => facts.effect === effect)
  const unused = [...new Set(keys.map(({ effect }) => effect))].filter(Boolean).map((effect) => {
    const names = having(effect).map(({ name }) => `\`${name}\``)
    return `Accepted, but **${effect}**:\n${names.join(',\n')}.`
  })
  return [having('').map(lineOf).join('\n'), ...unused].join('\n\n')
}

/** Whether the line of a topic or group key, with its section, says all about this broker key. */
function isListedWithHeir({ name, doc, dynamic, effect, scope }: KeyFacts): boolean {
  const rows = dynamic === 'yes' ? topicKeyRows : groupKeyRows
  const hasHeir = [...rows.values()].some((row) => row.brokerKey === name && row.doc === doc)
  return hasHeir && effect === '' && scope === 'cluster'
}

function overridingLine(facts: KeyFacts, rows: ReadonlyMap<string, OverridingRow>): string {
  const brokerKey = rows.get(facts.name)?.brokerKey
  return line({ ...facts, dynamic: '' }, brokerKey === undefined ? [] : [`\`${brokerKey}\``])
}

function line({ name, type, valid, dynamic, doc, ...facts }: KeyFacts, more: string[]) {
  const isUnset = facts.default === 'none' && !valid.split(', ').includes('none')
  // A default with a space describes the value, such as "as log.dir".
  const isLiteral = !isUnset && !facts.default.includes(' ')
  const isTypePlain =
    ['int', 'long'].includes(type) ||
    (type === 'boolean' && !isUnset) ||
    (type === 'string' && valid !== '')
  const remarks = [
    ...(isTypePlain ? [] : [type]),
    ...(valid === '' || PLAIN_RANGES.includes(valid) ? [] : [`\`${valid}\``]),
    ...(isUnset || isLiteral ? [] : [`default \`${facts.default}\``]),
    ...(dynamic === '' ? [] : [dynamic === 'yes' ? 'dynamic' : `dynamic ${dynamic}`]),
    ...(facts.scope === 'cluster' ? ['cluster-wide'] : []),
    ...more,
  ]
  const setting = isLiteral ? `${name}=${facts.default}` : name
  const head = `- \`${setting}\`${remarks.length === 0 ? '' : ` (${remarks.join('; ')})`}`
  return doc === '' ? head : `${head}: ${doc.replace(/__\w+/g, '`$&`')}`
}
