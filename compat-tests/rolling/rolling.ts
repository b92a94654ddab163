// Checks what the stock clients may rely on in a rolling restart of Ottla.
import { deepEqual, ok } from 'node:assert/strict'
import type { Client } from '../chaos/consumers.ts'
import { check, print } from '../runner/check.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import type { Figures } from './figures.ts'
import { type Row, rollingRestart } from './round.ts'

type Harm = keyof Pick<Figures, 'lost' | 'doubled' | 'reordered' | 'errors'>

/** The harms that a client's defaults allow, and that it shows on Kafka too. */
const ALLOWED: Record<Row['role'], Partial<Record<Client, readonly Harm[]>>> = {
  producer: {
    kafkajs: ['lost', 'doubled'],
    '@platformatic/kafka': ['doubled'],
    'confluent-kafka': ['doubled', 'reordered'],
    aiokafka: ['doubled'],
    sarama: ['doubled', 'reordered'],
    'kafka-go': ['lost', 'errors'],
  },
  'busy consumer': {
    kafkajs: ['doubled', 'errors'],
    sarama: ['doubled'],
    'kafka-go': ['lost', 'doubled', 'errors'],
  },
  'quiet consumer': {
    kafkajs: ['doubled', 'errors'],
    sarama: ['doubled'],
    'kafka-go': ['lost', 'doubled', 'errors'],
  },
}

print({ client: 'ten clients in a rolling restart', version: `Java ${kafkaVersion}` })
for (const { client, role, records, pauseMs, ...harms } of await rollingRestart('ottla')) {
  const allowed = ALLOWED[role][client] ?? []
  await check('restart', `${client} as a ${role} gets through`, async () => {
    ok(records > 0)
    const counted = Object.entries(harms).filter(([harm]) => !allowed.includes(harm as Harm))
    deepEqual(
      counted.filter(([, figure]) => (Array.isArray(figure) ? figure.length : figure) > 0),
      [],
    )
  })
}
process.exit()
