// This file is the entry of a separate bundle, which is loaded only if there is an init file.
import { once } from '../../base/once.ts'
import { KafkaClient } from '../../client/kafka-client.ts'
import type { UserPassword } from '../../config/users.ts'
import { keptAlive } from '../../env/node/kept-alive.ts'
import { NotYet, until } from '../../env/until.ts'
import { optionsInProcess } from '../../launch/client-in-process.ts'
import { nodeClientOptions } from '../../launch/node-client.ts'
import { HeapGuard } from './heap-guard.ts'
import { failingAt, InitError } from './init-error.ts'
import { type InitFile, readInitFile } from './init-file.ts'
import { Markers } from './markers.ts'
import { type Load, RecordLoads } from './record-loads.ts'
import type { Reporter } from './reporter.ts'
import { registerAll } from './schemas.ts'
import type { Target } from './target.ts'
import { checkNewTopic, unmetSettings } from './topics.ts'

/** How long a request is retried. The other nodes of a cluster may still be starting. */
const TIMEOUT_MS = 30_000
/** About the memory that the check of an item of `records` leaves behind. */
const CHECK_BYTES = 1_024

/** An init file that is read. */
export interface Init extends Pick<InitFile, 'users'> {
  /** Returns `others` and then the file's users. Throws `InitError` if two passwords differ. */
  withUsers(others: readonly UserPassword[]): UserPassword[]
  /** Reads and encodes all records, once, which needs no broker. Rejects with `InitError`. */
  check(): Promise<void>
  /** After `check`, adds what the target lacks. Resolves when all is there, or rejects alike. */
  fill(target: Target): Promise<void>
}

/** Reads an init file and its schemas. Rejects with `InitError` or `ConfigError`. */
export async function readInit(name: string, reporter: Reporter): Promise<Init> {
  const file = await readInitFile(name)
  const check = once(async () => {
    const heap = new HeapGuard()
    for (const source of file.topics.flatMap(({ sources }) => sources)) {
      heap.reserve(CHECK_BYTES, () => source.place)
      await failingAt(source.place, () => source.check(reporter))
    }
  })
  const fill = async (target: Target) => {
    const { access, clientId } = target
    const options = await ('world' in access ? optionsInProcess(access) : nodeClientOptions(access))
    const settings = { ...options.settings, clientId, timeoutMs: TIMEOUT_MS }
    const client = new KafkaClient({ ...options, settings })
    const markers = new Markers(client, target.broker.logger)
    try {
      await keptAlive(failingAt(name, () => fillWith(client, markers, file, target, reporter)))
    } finally {
      markers.close()
      client.close()
    }
  }
  const withUsers = (others: readonly UserPassword[]) => [
    ...others,
    ...file.users.filter(({ place, username, password }) => {
      const other = others.find((each) => each.username === username)
      if (other === undefined || other.password === password) return other === undefined
      throw new InitError(`${place}: the broker has the user ${username} with another password`)
    }),
  ]
  return { users: file.users, withUsers, check, fill }
}

async function fillWith(
  client: KafkaClient,
  markers: Markers,
  { topics, schemas }: InitFile,
  target: Target,
  reporter: Reporter,
): Promise<void> {
  const { metadata, config } = target.broker
  const imageOf = (name: string) => metadata.current.topicsByName.get(name)
  const missing = new Set(topics.filter(({ name }) => imageOf(name) === undefined))
  for (const topic of missing) await checkNewTopic(client, target, topic)
  await target.createTopics([...missing], reporter.warn)
  if (topics.some(({ sources }) => sources.length > 0)) await markers.open()
  const records = new RecordLoads(client, target, markers, reporter)
  const loads: Load[] = []
  for (const topic of topics) {
    const { name, place, sources } = topic
    const found = () => imageOf(name) ?? new NotYet(`there is no topic ${name}`)
    const image = await until(client.world.clock, TIMEOUT_MS, found)
    const unmet = unmetSettings(topic, {
      partitions: image.partitions.length,
      configs: image.configs,
    })
    if (unmet.length > 0) {
      reporter.warn(`${place}: the topic ${name} exists, so it does not get ${unmet.join(', ')}`)
    }
    if (sources.length === 0) continue
    const load = await failingAt(place, () => records.claim(topic, image, missing.has(topic)))
    if (load !== undefined) loads.push(load)
  }
  await records.complete(loads, await registerAll(client, config, schemas))
}
