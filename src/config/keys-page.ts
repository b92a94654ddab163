import {
  brokerKeyFacts,
  clientMetricsKeyFacts,
  groupKeyFacts,
  type KeyFacts,
  topicKeyFacts,
} from './key-facts.ts'
import { clientMetricsKeyRows, groupKeyRows, type OverridingRow, topicKeyRows } from './keys.ts'

/** Returns the content of docs/reference/configuration.md. */
export function keysPage(): string {
  return `${[
    '# Configuration keys',
    '',
    'Written by `npm run docs` from the tables in `keys/`; do not edit.',
    '',
    'A key can be set in a properties file (`--config`), by an environment variable (`KAFKA_NUM_PARTITIONS` for',
    '`num.partitions`) and on the command line (`--set num.partitions=3`). If several of them set it, the last in this order',
    'takes precedence. Kafka tools can change dynamic keys while the broker runs.',
    '',
    'Some keys are accepted without being used. "Not implemented" means that Kafka obeys the key and this broker does not yet;',
    'a warning is logged if it is set. "Not applicable" means that the key configures something that this broker does not',
    'have, such as threads.',
    '',
    '## Topics',
    '',
    'A topic inherits the values that it does not set itself from the broker keys listed here.',
    '',
    ...topicKeyFacts().map((facts) => overridingLine(facts, topicKeyRows)),
    '',
    '## Groups',
    '',
    'Set with `kafka-configs.sh --entity-type groups`. A group inherits the values that it does not set itself from the broker keys.',
    '',
    ...groupKeyFacts().map((facts) => overridingLine(facts, groupKeyRows)),
    '',
    '## Client metrics',
    '',
    'Set with `kafka-client-metrics.sh` on a subscription. Used only if `ottla.client.telemetry.enable` is true.',
    '',
    ...clientMetricsKeyFacts().map((facts) => overridingLine(facts, clientMetricsKeyRows)),
    '',
    '## Brokers',
    '',
    ...brokerKeyFacts().map((facts) => line(facts, [])),
  ].join('\n')}\n`
}

function overridingLine(facts: KeyFacts, rows: ReadonlyMap<string, OverridingRow>): string {
  const brokerKey = rows.get(facts.name)?.brokerKey
  return line({ ...facts, dynamic: '' }, brokerKey === undefined ? [] : [`\`${brokerKey}\``])
}

function line({ name, type, valid, dynamic, effect, doc, ...facts }: KeyFacts, more: string[]) {
  const remarks = [
    type,
    ...(valid === '' ? [] : [`\`${valid}\``]),
    `default \`${facts.default}\``,
    ...(dynamic === '' ? [] : [dynamic === 'yes' ? 'dynamic' : `dynamic ${dynamic}`]),
    ...(effect === '' ? [] : [`**${effect}**`]),
    ...more,
  ]
  return `- \`${name}\` (${remarks.join('; ')}): ${doc.replace(/__\w+/g, '`$&`')}`
}
