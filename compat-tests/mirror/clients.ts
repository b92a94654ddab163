import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { Command, run } from '../runner/command.ts'
import { clientJars, compatFolder, kafkaVersion, kcat } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import type { Server } from '../servers/server.ts'
import { until } from '../servers/until.ts'

type Reachable = Pick<Server, 'address'>

export const wordsFor = ({ address }: Reachable, line: string) => [
  ...[ottlaMain, ...line.split(' '), '-b', address],
  ...['-X', 'default.api.timeout.ms=60000'],
]
export const must = async (server: Reachable, line: string) =>
  (await run(process.execPath, wordsFor(server, line))).stdout.toString()
export const attempt = (server: Reachable, line: string) =>
  new Command(process.execPath, wordsFor(server, line)).finish()
export const clientOf = ({ address }: Reachable) =>
  new Kafka({ brokers: address.split(','), logLevel: logLevel.NOTHING, retry: { retries: 20 } })

/** As librdkafka reads it, with read_committed. */
export async function recordsIn({ address }: Reachable, topic: string): Promise<string[]> {
  const format = ['-f', '%p %o %k %S\\n']
  const { stdout, stderr } = await run(kcat(), ['-C', '-b', address, '-t', topic, '-eq', ...format])
  // It also reports each broker that it cannot reach.
  assert.equal(stderr.replace(/^.*(Connect to|brokers are down).*\n/gm, ''), '')
  return stdout.toString().split('\n').filter(Boolean).sort()
}

export function segmentsOf({ dataDirectory = '' }: Server, partition: string): string[] {
  const folder = join(dataDirectory, partition)
  return readdirSync(folder)
    .filter((name) => name.endsWith('.log'))
    .sort()
    .map((name) => join(folder, name))
}

/** Returns a function that takes a step of Shop.java. */
export function startShop(properties: string) {
  const cheap = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
  const program = [join(compatFolder, 'mirror/Shop.java'), properties]
  const classpath = ['-cp', join(clientJars(kafkaVersion), '*')]
  const shop = new Command('java', [...cheap, ...classpath, ...program], { keepsInput: true })
  let count = 0
  return async (step: string) => {
    const line = `${step} ${++count}`
    shop.child.stdin?.write(`${line}\n`)
    const isDone = () => {
      assert.equal(shop.child.exitCode, null, shop.complaints)
      return shop.printed.includes(`${line} done`)
    }
    await until(step, isDone, 150_000)
  }
}
