import { expect, test } from 'vitest'
import { checks } from './checks/all.ts'
import {
  type Action,
  type Crash,
  History,
  type Outcome,
  type Poll,
  type SeenBatch,
  type SeenRecord,
  type Send,
  type Transaction,
} from './history.ts'

/** Returns a history of sequential operations that take a millisecond each. */
function historyOf(
  ...actions: readonly (Action & { outcome?: Outcome; process?: string })[]
): History {
  const history = new History()
  for (const [at, { outcome = 'ok', process = 'a', ...action }] of actions.entries()) {
    const endedAtMs = outcome === 'info' ? Number.POSITIVE_INFINITY : 10 * at + 1
    history.add(action, { process, outcome, invokedAtMs: 10 * at, endedAtMs })
  }
  return history
}

function send(baseOffset: number, values: string[], more: Partial<Send> = {}): Send {
  return { action: 'send', key: 't-0', acks: -1, values, baseOffset, ...more }
}

function poll(position: number, values: string[], more: Partial<Poll> = {}): Poll {
  const records = values.map((value, at) => ({ offset: position + at, value }))
  return {
    action: 'poll',
    key: 't-0',
    phase: 'final',
    assignment: 'manual',
    isolation: 'uncommitted',
    position,
    records,
    batches: [],
    highWatermark: position + values.length,
    lastStableOffset: position + values.length,
    logStartOffset: 0,
    ...more,
  }
}

function raise(value: string, expectedOffset: number, offset: number, outcome: Outcome = 'ok') {
  const place = { key: 't-0', counter: 'c', isTransactional: false }
  return { action: 'raise', value, expectedOffset, offset, outcome, ...place } as const
}

function last(...values: string[]): Poll {
  return poll(0, values, { isolation: 'committed' })
}

function readKey(latest: SeenRecord | undefined) {
  return { action: 'readKey', key: 't-0', counter: 'c', latest } as const
}

function batch(baseOffset: number, lastOffset: number, baseSequence: number, leaderEpoch = 0) {
  const producer = { producerId: 7, producerEpoch: 0, baseSequence }
  const kind = { isTransactional: false, marker: undefined, isHidden: false }
  return { baseOffset, lastOffset, leaderEpoch, ...producer, ...kind }
}

/** Returns a transactional batch, or the marker that ends a transaction. */
function piece(offset: number, marker?: 'commit' | 'abort', producerEpoch = 0): SeenBatch {
  const isMarker = marker !== undefined
  const plain = batch(offset, offset, isMarker ? -1 : offset)
  return { ...plain, producerEpoch, isTransactional: true, marker, isHidden: isMarker }
}

/**
 * Returns a reading of a whole partition: the transaction that wrote `values`, and its `marker`.
 */
function log(key: string, values: string[], marker: 'commit' | 'abort' | undefined): Poll {
  const pieces = values.map((_, offset) => piece(offset))
  const ends = marker === undefined ? [] : [piece(values.length, marker)]
  const highWatermark = values.length + ends.length
  const lastStableOffset = marker === undefined ? 0 : highWatermark
  const batches = [...pieces, ...ends]
  return poll(0, values, { key, batches, highWatermark, lastStableOffset })
}

function transaction(keys: string[], more: Partial<Transaction> = {}): Transaction {
  const written = keys.map((key) => ({ key, value: `v ${key}`, sentAtMs: 0, isAcked: true }))
  return {
    action: 'transaction',
    transactionalId: 'id',
    producerId: 7,
    producerEpoch: 0,
    wasAsked: 'commit',
    endAskedAtMs: 0,
    writes: written,
    reads: [],
    ...more,
  }
}

const init: Action = { action: 'init', transactionalId: 'id', producerId: 7, producerEpoch: 0 }
const drained: Action = { action: 'drained', key: 't-0', tookMs: 1, isAtEnd: true }
const crash: Crash = { action: 'crash', kind: 'power', flushPolicy: 'sync' }
const latest = (offset: number): Action => ({ action: 'latest', key: 't-0', offset })
const own = (generation: number, member: string): Action => ({
  action: 'own',
  protocol: 'classic',
  group: 'g',
  generation,
  member,
  keys: ['t-0'],
})
const commit = (generation: number, offset: number, group = 'g'): Action => ({
  action: 'commit',
  group,
  generation,
  key: 't-0',
  offset,
})
const committed = (offset: number): Action => ({
  action: 'committed',
  group: 'g',
  key: 't-0',
  offset,
})
const consumerOwn = (generation: number, key: string): Action => ({
  action: 'own',
  protocol: 'consumer',
  group: 'h',
  generation,
  member: key,
  keys: [key],
})
const acquire = (offsets: number[], key = 't-0'): Action => ({
  action: 'acquire',
  group: 's',
  key,
  offsets,
})
const settle = (offsets: number[], key = 't-0', isDone = true): Action => ({
  action: 'settle',
  group: 's',
  key,
  offsets,
  isDone,
})

const healthy = historyOf(
  { action: 'createTopic', topic: 't', topicId: 'id' },
  { action: 'seeTopic', topic: 't', topicId: 'id' },
  own(1, 'm'),
  send(0, ['a0', 'a1']),
  { ...send(-1, ['a2']), outcome: 'info' },
  { ...send(-1, ['a3']), outcome: 'fail' },
  commit(1, 2),
  crash,
  latest(3),
  committed(2),
  own(2, 'n'),
  send(3, ['a4']),
  poll(0, ['a0', 'a1'], { batches: [batch(0, 1, 0)], highWatermark: 4, lastStableOffset: 4 }),
  poll(2, ['a2', 'a4'], { batches: [batch(2, 2, 2), batch(3, 3, 3)] }),
  { ...init, process: 'x' },
  { ...transaction(['u-0', 'u-1']), process: 'x' },
  { ...transaction(['u-0'], { writes: [] }), process: 'x' },
  log('u-0', ['v u-0'], 'commit'),
  log('u-1', ['v u-1'], 'commit'),
  { ...log('u-0', ['v u-0'], 'commit'), isolation: 'committed', process: 'y' },
  { ...init, process: 'y' },
  consumerOwn(5, 't-0'),
  consumerOwn(6, 't-1'),
  // The member learns of the next epoch later than others.
  commit(5, 0, 'h'),
  acquire([0, 1]),
  settle([0]),
  settle([1], 't-0', false),
  { ...acquire([1, 2, 3]), process: 'b' },
  { ...settle([1, 2, 3]), process: 'b' },
  ...['u-0', 'u-1'].flatMap((key) => [acquire([0], key), settle([0], key)]),
  { action: 'drained', key: 't-0', tookMs: 10, isAtEnd: true },
  { action: 'quiet', counts: { connections: 0 } },
  { action: 'deleteTopic', topic: 't', topicId: undefined },
  { action: 'seeTopic', topic: 't', topicId: undefined },
)

/** For each check, a history that violates its promise and, where possible, no other. */
const mutants: Readonly<Record<string, History>> = {
  'one-value-per-offset': historyOf(send(0, ['a0']), poll(0, ['a0']), {
    ...poll(0, ['b0']),
    process: 'b',
  }),
  'no-duplicates': historyOf(send(0, ['a0']), poll(0, ['a0', 'a0'])),
  'no-holes': historyOf(send(0, ['a0', 'a1', 'a2']), poll(0, ['a0']), {
    ...poll(2, ['a2']),
    process: 'b',
  }),
  'nothing-lost': historyOf(send(0, ['a0', 'a1']), poll(0, ['a0'])),
  'nothing-refused-is-read': historyOf({ ...send(-1, ['a0']), outcome: 'fail' }, poll(0, ['a0'])),
  'nothing-before-commit': historyOf(
    { ...poll(0, ['v t-0']), isolation: 'committed' },
    transaction(['t-0'], { endAskedAtMs: 1_000 }),
  ),
  'no-skip-within-polls': historyOf(
    send(0, ['a0', 'a1']),
    poll(0, [], { records: [{ offset: 1, value: 'a1' }], highWatermark: 2, lastStableOffset: 2 }),
  ),
  'no-skip-between-polls': historyOf(send(0, ['a0', 'a1', 'a2']), poll(0, ['a0']), poll(2, ['a2'])),
  'send-order': historyOf(send(5, ['a0']), send(4, ['a1'])),
  'no-cycles': historyOf(
    transaction(['t-0'], { reads: [{ key: 't-1', value: 'v t-1' }] }),
    transaction(['t-1'], { reads: [{ key: 't-0', value: 'v t-0' }] }),
  ),
  'no-lag-at-the-end': historyOf({ action: 'drained', key: 't-0', tookMs: 60_001, isAtEnd: true }),
  'copied-once': historyOf(
    transaction([]),
    committed(1),
    { ...poll(0, ['a0']), isolation: 'committed' },
    { ...poll(0, ['b0<t-0@0', 'b1<t-0@0'], { key: 'u-0' }), isolation: 'committed' },
  ),
  fencing: historyOf(
    { ...init, process: 'x' },
    { ...init, process: 'y' },
    { ...transaction([], { endAskedAtMs: 15 }), process: 'x' },
  ),
  'committed-offsets': historyOf(own(1, 'm'), commit(1, 2), commit(1, 3), committed(2)),
  'end-offset-never-back': historyOf(send(0, ['a0', 'a1']), latest(1)),
  'unique-acked-offsets': historyOf(send(0, ['a0']), { ...send(0, ['b0']), process: 'b' }),
  'topic-lifetime': historyOf(
    { action: 'createTopic', topic: 't', topicId: 'id' },
    { action: 'deleteTopic', topic: 't', topicId: undefined },
    { action: 'seeTopic', topic: 't', topicId: 'id' },
  ),
  'one-owner': historyOf(own(1, 'm'), own(1, 'n')),
  'high-watermark-never-back': historyOf(
    poll(0, [], { highWatermark: 4 }),
    poll(0, [], { highWatermark: 3 }),
  ),
  'acked-is-durable': historyOf(send(0, ['a0', 'a1']), crash, latest(1)),
  'leader-epochs-rise': historyOf(poll(0, [], { batches: [batch(0, 0, 0, 5), batch(1, 1, 1, 4)] })),
  'only-committed': historyOf(
    { ...poll(0, ['a0'], { lastStableOffset: 0 }), isolation: 'committed' },
    drained,
  ),
  'one-batch-per-sequence': historyOf(poll(0, [], { batches: [batch(0, 0, 0), batch(1, 1, 0)] })),
  'contiguous-sequences': historyOf(poll(0, [], { batches: [batch(0, 0, 0), batch(1, 1, 2)] })),
  'one-outcome': historyOf(
    transaction(['t-0', 't-1']),
    log('t-0', ['v t-0'], 'commit'),
    log('t-1', ['v t-1'], 'abort'),
  ),
  'ended-as-acked': historyOf(transaction(['t-0']), log('t-0', ['v t-0'], 'abort'), drained),
  'no-stale-producer-epoch': historyOf(
    poll(0, [], { batches: [piece(0), piece(1, 'abort', 1), piece(2)] }),
  ),
  'offset-order': historyOf(poll(0, [], { lastStableOffset: 3, highWatermark: 2 })),
  'no-stale-commits': historyOf(own(1, 'm'), own(2, 'n'), commit(1, 2)),
  'no-leaks': historyOf({ action: 'quiet', counts: { connections: 1 } }),
  'never-out-of-range': historyOf(poll(0, ['a0'], { batches: [piece(0)] }), {
    action: 'outOfRange',
    key: 't-0',
    position: 0,
  }),
  'bucket-has-the-rest': historyOf({
    action: 'tiers',
    key: 't-0',
    logStartOffset: 2,
    localStartOffset: 9,
    stored: [
      { baseOffset: 0, endOffset: 4 },
      { baseOffset: 5, endOffset: 9 },
    ],
  }),
  'nothing-waits-for-the-bucket': historyOf({ action: 'bucketHangs', stuck: ['no start'] }),
  'readable-after-faults': historyOf({ action: 'drained', key: 't-0', tookMs: 1, isAtEnd: true }),
  'last-stable-offset': historyOf(poll(0, ['a0'], { batches: [piece(0)], lastStableOffset: 1 })),
  'nothing-skipped': historyOf(
    own(1, 'm'),
    { ...poll(0, ['a0', 'a1']), process: 'b' },
    commit(1, 1),
    committed(1),
  ),
  'one-chain': historyOf(raise('a0', -1, 0), raise('a1', -1, 1, 'info'), last('a0', 'a1')),
  'key-reads-are-current': historyOf(raise('a0', -1, 0), readKey(undefined)),
  'one-holder': historyOf(acquire([0]), { ...acquire([0]), process: 'b' }, settle([0])),
  'done-once': historyOf(acquire([0]), settle([0]), { ...acquire([0]), process: 'b' }),
  'all-settled': historyOf(
    acquire([0, 1]),
    settle([0]),
    settle([1], 't-0', false),
    poll(0, ['a0', 'a1']),
  ),
  'log-start-never-back': historyOf(
    { action: 'deleteRecords', key: 't-0', beforeOffset: 5 },
    { action: 'earliest', key: 't-0', offset: 4 },
  ),
  'deleted-stays-deleted': historyOf(
    { action: 'deleteRecords', key: 't-0', beforeOffset: 5 },
    poll(4, ['a4'], { logStartOffset: 4 }),
  ),
}

test.each(checks)('$name finds nothing in a healthy history', ({ find }) => {
  expect(find(healthy)).toEqual([])
})

test.each(checks)('$name detects a violation of: $promise', ({ name, find }) => {
  const mutant = mutants[name]
  expect(mutant, `a mutant for ${name}`).toBeDefined()
  expect(find(mutant!)).toHaveLength(1)
})

test('no-stale-commits detects a commit of a member whose partition belongs to another in a newer epoch', () => {
  const history = historyOf(consumerOwn(6, 't-0'), commit(5, 2, 'h'))
  const names = checks.filter(({ find }) => find(history).length > 0).map(({ name }) => name)
  expect(names).toEqual(['no-stale-commits'])
})

test.each([
  ['one-chain', 'a fork', [raise('a0', -1, 0), raise('a1', -1, 1)]],
  ['one-chain', 'a refused write', [raise('a0', -1, -1, 'fail'), last('a0')]],
  ['one-chain', 'a lost write', [raise('a0', -1, 0), last()]],
  [
    'key-reads-are-current',
    'an aborted write',
    [raise('a0', -1, -1, 'fail'), readKey({ offset: 0, value: 'a0' })],
  ],
])('%s detects %s', (name, _what, actions) => {
  const check = checks.find((each) => each.name === name)
  expect(check?.find(historyOf(...actions))).toHaveLength(1)
})

test('the checks accept a declared loss', () => {
  const declared: Crash = { action: 'crash', kind: 'power', flushPolicy: 'os' }
  const history = historyOf(
    send(0, ['a0', 'a1']),
    poll(0, ['a0', 'a1'], { phase: 'run' }),
    own(2, 'm'),
    own(3, 'm'),
    declared,
    { action: 'seek', key: 't-0', position: 0 },
    send(1, ['a2']),
    poll(0, ['a0', 'a2']),
    own(2, 'n'),
    commit(2, 1),
  )
  expect(checks.flatMap(({ find }) => find(history))).toEqual([])
})

test('records written with acks=1 may be lost in a crash, but not without one', () => {
  const lost = [send(0, ['a0'], { acks: 1 }), poll(0, [])]
  const find = (history: History) => checks.flatMap((check) => check.find(history))
  expect(find(historyOf(...lost))).toHaveLength(1)
  expect(find(historyOf(lost[0]!, crash, lost[1]!))).toEqual([])
})
