import assert from 'node:assert/strict'
import { prepareLinearPatterns } from '../../../src/base/linear-pattern.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { ConfigError } from '../../../src/config/config-error.ts'
import type { KeyRow } from '../../../src/config/keys/row.ts'
import {
  brokerKeyRows,
  clientMetricsKeyRows,
  groupKeyRows,
  topicKeyRows,
} from '../../../src/config/keys.ts'
import { listenersOf } from '../../../src/config/listeners.ts'
import { PropertiesError, parseProperties } from '../../../src/config/properties.ts'
import { formatValue, parseValue, tidyText } from '../../../src/config/value.ts'
import { MappingRuleError, PrincipalMapping } from '../../../src/security/principal-mapping.ts'
import { JaasError, parseJaas, parseJaasFile } from '../../../src/security/sasl/jaas.ts'
import { oneOf, type Parser, Refused } from '../parser.ts'

await prepareLinearPatterns()

/** Each row with code of its own, and one of each type among the others. */
const ROWS: readonly KeyRow[] = [
  ...new Map(
    [brokerKeyRows, topicKeyRows, groupKeyRows, clientMetricsKeyRows]
      .flatMap((rows): KeyRow[] => [...rows.values()])
      .map((row) => [row.check ?? row.ownCheck ?? row.spelledAs ?? row.type + !row.values, row]),
  ).values(),
]

const TEXTS = [
  ...[
    'true',
    ' -1 ',
    '9223372036854775807',
    '0.5e-3',
    'compact, delete',
    '0:1,2:3',
    'by_duration:P1DT2.5S',
  ],
  ...[
    'A://[::1]:9092,B://:0',
    'A:SSL,B:PLAINTEXT',
    '1@a.example:9093',
    '10.0.0.0/8,a:7',
    'a/+/#=b',
  ],
  ...['https://u:p@a.example:443/b?c', 's3://bucket/prefix', 'client_id=a.*', 'User:a;User:b'],
]

/** The first byte chooses the row. What DescribeConfigs shows must be accepted again. */
function readValue(input: Buffer): void {
  const [row, text] = [ROWS[(input[0] ?? 0) % ROWS.length]!, `${input.subarray(1)}`]
  const parsed = parseValue(row, text)
  if ('reason' in parsed) throw new Refused()
  formatValue(row, parsed.value)
  assert('value' in parseValue(row, tidyText(row, text)))
}

function readFile(input: Buffer): void {
  const settings = parseProperties(`${input}`).map((each) => ({ source: 'file', ...each }))
  listenersOf(new BrokerConfig(settings))
}

const JAAS = 'a.PlainLoginModule required user_a="b\\"" /* c */ d=e; // f\n'

export const parsers: readonly Parser[] = [
  {
    name: 'values',
    seeds: ROWS.flatMap((row, index) =>
      [`${row.default}`, ...(row.values ?? []), ...TEXTS]
        .filter((text) => 'value' in parseValue(row, text))
        .slice(-3)
        .map((text) => Buffer.concat([Buffer.of(index), Buffer.from(text)])),
    ),
    isRefusal: oneOf(Refused),
    run: readValue,
  },
  {
    name: 'properties',
    seeds: [
      '# a\nlog.retention.hours : 1\r\nlog.cleanup.policy compact,\\\n  delete\nk\\u00e9\\ y=\\t',
      `listeners=A://127.0.0.1:9092,B://[::1]:9093
advertised.listeners=A://a.example:9092
listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT
inter.broker.listener.name=A
listener.name.a.max.connections=7`,
    ],
    findings: [
      Array.from({ length: 20 }, (_, at) => `listener.name.${'.'.repeat(16_000)}${at}=a\n`).join(
        '',
      ),
    ],
    isRefusal: oneOf(PropertiesError, ConfigError),
    run: readFile,
  },
  {
    name: 'JAAS',
    seeds: [JAAS, `KafkaServer { ${JAAS} };`],
    isRefusal: oneOf(JaasError),
    run: (input) => (input.includes('{') ? parseJaasFile : parseJaas)(`${input}`),
  },
  {
    name: 'rules for principals',
    seeds: ['RULE:^CN=(.*?),OU=a\\/b$/$1@x/L, RULE:(?i)cn=([a-z]+)/\\$$1/, DEFAULT'],
    isRefusal: oneOf(MappingRuleError),
    run: (input) => new PrincipalMapping(`${input}`),
  },
]
