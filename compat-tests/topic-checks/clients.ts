import { join } from 'node:path'
import { type Kafka, Partitioners } from 'kafkajs'
import { Command } from '../runner/command.ts'
import { clientJars, compatFolder, kafkaVersion, python } from '../runner/toolchains.ts'
import { until } from '../servers/until.ts'

/**
 * `send` begins to send numbered records, and `transact` commits them. `read` reads them in the
 * group with the topic's name, and answers with their numbers. `schemas` sends good and bad ones.
 */
export type Step = 'send' | 'transact' | 'read' | 'schemas'

export interface Client {
  readonly name: string
  take(step: Step, topic: string, number: number): Promise<string>
  close(): Promise<void>
}

const folder = join(compatFolder, 'topic-checks')

export function java(address: string): Client {
  const cheap = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
  const classpath = ['-cp', join(clientJars(kafkaVersion), '*')]
  return program('Java', 'java', [...cheap, ...classpath, join(folder, 'Client.java'), address])
}

export function librdkafka(address: string, registry: string): Client {
  return program('librdkafka', python(), [join(folder, 'client.py'), address, registry])
}

function program(name: string, file: string, parameters: readonly string[]): Client {
  const command = new Command(file, parameters, { keepsInput: true })
  let count = 0
  return {
    name,
    async take(...words) {
      const index = count++
      command.child.stdin?.write(`${words.join(' ')}\n`)
      return until(`${name} has done: ${words.join(' ')}`, () => {
        if (command.child.exitCode !== null) throw new Error(command.complaints.slice(-2_000))
        return [...command.printed.matchAll(/^= (.*)\n/gm)][index]?.[1]
      })
    },
    close: () => command.end(),
  }
}

export async function kafkajs(kafka: Kafka): Promise<Client> {
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
    retry: { retries: 1_000, initialRetryTime: 50, maxRetryTime: 200 },
  })
  await producer.connect()
  const outcome = (topic: string, values: readonly (Buffer | string)[]) =>
    producer.send({ topic, messages: values.map((value) => ({ value })) }).then(
      () => 'stored',
      (error) => `${error.type ?? error.cause?.type ?? error}`,
    )
  let sending = Promise.resolve('stored')
  const steps: Partial<Record<Step, (topic: string, number: number) => Promise<string>>> = {
    async send(topic, count) {
      for (let first = 0; first < count; first += 4) {
        const values = [0, 1, 2, 3].map((each) => `${first + each}`.padEnd(1_000))
        sending = sending.then((last) => (last === 'stored' ? outcome(topic, values) : last))
      }
      return 'sending'
    },
    async read(topic, count) {
      const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 50 })
      const numbers: string[] = []
      try {
        await consumer.subscribe({ topics: [topic], fromBeginning: true })
        await consumer.run({
          eachMessage: async ({ message }) => void numbers.push(`${message.value}`.trim()),
        })
        await until('all records are read', () => numbers.length >= count)
      } finally {
        await consumer.disconnect()
      }
      return (await sending) === 'stored' ? numbers.join() : sending
    },
    async schemas(topic, id) {
      const answers: string[] = []
      for (const length of [1, 5, 1]) {
        const value = Buffer.of(0, 0, 0, 0, 0, 2 * length, 97)
        value.writeUInt32BE(id, 1)
        answers.push(await outcome(topic, [value]))
      }
      return answers.join()
    },
  }
  return {
    name: 'kafkajs',
    take: async (step, topic, number) => (await steps[step]?.(topic, number)) ?? 'no such step',
    close: () => producer.disconnect(),
  }
}
