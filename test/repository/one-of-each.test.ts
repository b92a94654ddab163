import { posix } from 'node:path'
import { expect, it } from 'vitest'
import { importsOf, sourcesBelow, withoutComments } from './sources.ts'

it('only the client and the mirror build Fetch requests outside the broker', () => {
  const builders = sourcesBelow('src')
    .filter(({ path }) => !path.startsWith('src/broker/'))
    .filter(({ text }) => /'Fetch',\s*[\w{]/.test(withoutComments(text)))
    .map(({ path }) => path)
  expect(builders.sort()).toEqual([
    // Proves that a tail has no batch, for both fetchers.
    'src/client/cleaned-tails.ts',
    'src/client/fetcher.ts',
    // It needs sessions and leader epochs.
    'src/mirror/fetcher.ts',
    // It reads only the batches with which the copies end.
    'src/mirror/last-batches.ts',
  ])
})

it('one function starts a broker, and one gives local nodes their settings', () => {
  const callersOf = (call: RegExp) =>
    sourcesBelow('src')
      .filter(({ text }) => call.test(withoutComments(text)))
      .map(({ path }) => path)
  expect(callersOf(/Broker\.start\(/)).toEqual(['src/launch/start-node.ts'])
  expect(callersOf(/(?<!function )clusterSettings\(/)).toEqual(['src/launch/node-settings.ts'])
})

it('nothing syncs a file on the calling thread, which may be the event loop', () => {
  const syncing = sourcesBelow('src').filter(({ text }) => /f(data)?syncSync/.test(text))
  expect(syncing.map(({ path }) => path)).toEqual([])
})

it('every file of the client is imported by the product, and not only by tests', () => {
  const imported = new Set(
    sourcesBelow('src').flatMap((source) =>
      importsOf(source).map((specifier) => posix.join(posix.dirname(source.path), specifier)),
    ),
  )
  const paths = sourcesBelow('src/client').map(({ path }) => path)
  expect(paths.filter((path) => !imported.has(path))).toEqual([])
})

it("Kafka's three group tools share the table of a group's state", () => {
  const tables = sourcesBelow('src/cli').filter(({ text }) => text.includes("'COORDINATOR (ID)'"))
  expect(tables.map(({ path }) => path)).toEqual(['src/cli/tools/kafka/group-columns.ts'])
})

it('commands and converters send their requests to a Schema Registry through one function', () => {
  const senders = ['src/cli', 'src/services/connect', 'src/services/schemas']
    .flatMap(sourcesBelow)
    .filter(({ text }) => text.includes('vnd.schemaregistry'))
  expect(senders.map(({ path }) => path)).toEqual(['src/services/schemas/registry-request.ts'])
})

const sources = sourcesBelow('src')

/** Returns the files of `src` whose code matches `pattern`. */
function filesWith(pattern: RegExp): string[] {
  return sources
    .filter(({ text }) => pattern.test(text) && pattern.test(withoutComments(text)))
    .map(({ path }) => path)
    .sort()
}

it("one class reads the numbers of Avro's binary encoding", () => {
  const readers = filesWith(/& (127|0x7f)\b/).filter((path) => path.includes('avro'))
  expect(readers).toEqual(['src/services/schemas/formats/avro-reader.ts'])
})

it('there is one WebSocket server for whole messages, and one for streams of bytes', () => {
  expect(filesWith(/\bWebSocketServer\b|Sec-WebSocket-Accept/i)).toEqual([
    'src/env/node/http/web-socket-bytes.ts',
    'src/env/node/http/web-socket.ts',
  ])
})

it('`--like` enters a module through its record of rules, and a handler through departsFor', () => {
  const asking = filesWith(/\bdeparts(\(| as )/)
  expect(asking.filter((path) => !path.startsWith('src/config/like/rules/'))).toEqual([
    'src/broker/api/departs-for.ts',
    // It computes the configs of topics, before any module exists.
    'src/config/broker-config.ts',
    'src/config/like/departures.ts',
  ])
  const handlesRequests = /^src\/(broker\/(api|server)|embed\/chaos)\//
  expect(filesWith(/\bdepartsFor\b/).filter((path) => !handlesRequests.test(path))).toEqual([])
  expect(filesWith(/\/like\/rules\//).filter((path) => handlesRequests.test(path))).toEqual([])
})

it('one function puts a noun into the plural', () => {
  expect(filesWith(/=== 1 \? '' : 's'|\}s`\): string \{\n.* === 1/)).toEqual(['src/base/plural.ts'])
})

it('one function tells an object from an array and from null', () => {
  expect(
    filesWith(
      /=== 'object' && \w+ !== null && !Array\.|!== 'object' \|\| \w+ === null \|\| Array\./,
    ),
  ).toEqual(['src/base/json/json.ts'])
})

it('one function builds the key of a partition in a map', () => {
  const byHand =
    /`\$\{[\w.]*(topic|topicId|topicName|name)\}[:/ ]\$\{[\w.]*(partition|partitionIndex|index)\}`/
  expect(filesWith(byHand)).toEqual([
    'src/base/partition-key.ts',
    // Its keys are built from the texts of a config.
    'src/client/balance/throttle.ts',
    // Its keys are those of the rows of a table on a page.
    'src/services/console/page/group/group.tsx',
    'src/services/console/page/group/history.ts',
    'src/services/console/page/group/reset.tsx',
  ])
})

it('one class doubles the pause between attempts up to a fixed limit', () => {
  const loop = /for \(\s*let \w+Ms = .*\n?.*(\*= 2|\* 2\b|\b2 \*)/
  const step = /Ms = Math\.min\((2 \* [\w.#]+, MAX_|MAX_\w+, (2 \* [\w.#]+|[\w.#]+ \* 2)\))/
  expect([...filesWith(loop), ...filesWith(step)]).toEqual([])
})

it('one file says what a secret is, and what is shown in its place', () => {
  const ownRule = /['`/]\[hidden\]|[/(|](password|secret|pwd)\|(password|secret|token|jaas)/
  expect(filesWith(ownRule)).toEqual(['src/base/secrets.ts'])
})

it('the client and SQL fetch ahead from each leader only through LeaderFetches', () => {
  const others = [...sourcesBelow('src/client'), ...sourcesBelow('src/services/sql')]
    .map(({ path, text }) => ({ path, code: withoutComments(text) }))
    .filter(({ code }) => /\bfetchFrom\(/.test(code) && !code.includes('new LeaderFetches()'))
  expect(others.map(({ path }) => path).sort()).toEqual([
    // It fetches from one leader at a time, and nothing ahead.
    'src/client/fetcher.ts',
    // Its long polls only wake other readers.
    'src/client/topic-watch.ts',
  ])
})
