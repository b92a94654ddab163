import { expect, it } from 'vitest'
import { sourcesBelow, withoutComments } from './sources.ts'

const FOLDERS = ['http', 'security', 'services', 'gateways', 'mirror', 'embed']
/** It runs in the browser. */
const PAGE = 'src/services/console/page/'

/** Who may build JSON without the limits of `parseJson`, and why. */
const UNLIMITED = {
  'what a node has stored, which must load whatever its size': [
    'src/gateways/kinesis/consumers/claims.ts',
    'src/gateways/kinesis/streams/state-log.ts',
    'src/gateways/mqtt/iot-hub/state/stored.ts',
    'src/gateways/mqtt/store/session-record.ts',
    'src/gateways/mqtt/store/topic.ts',
    'src/gateways/pubsub/store.ts',
    'src/services/sql/continuous/state/checkpoint.ts',
    'src/services/sql/continuous/operators/operator.ts',
  ],
  'what DuckDB or Postgres writes for a query of ours, outside the thread of the services': [
    'src/services/connect/postgres/source/catalog.ts',
    'src/services/sql/continuous/output/sink-records.ts',
    'src/services/sql/engine/syntax-tree.ts',
  ],
  'a line of a file that the user of a command or a test has named': [
    'src/services/input/input-format.ts',
  ],
  'what a test reads from its own broker': [
    'src/embed/contract/gateway-call.ts',
    'src/embed/records/stored-record.ts',
    'src/embed/runners/record-comparison.ts',
  ],
  'a body of at most 64 KiB, or what was stored from one': [
    'src/services/webhooks/subscription.ts',
  ],
}

it('JSON from outside is built by `parseJson`, which has limits', () => {
  const builders = FOLDERS.flatMap((folder) => sourcesBelow(`src/${folder}`))
    .filter(({ path }) => !path.startsWith(PAGE))
    .filter(({ text }) => /\bJSON\.parse\b|\.json\(\)/.test(withoutComments(text)))
    .map(({ path }) => path)
  expect(builders.sort()).toEqual(Object.values(UNLIMITED).flat().sort())
})
