import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { kafkaJava } from '../java/kafka-java.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { until } from '../servers/until.ts'
import { KafkajsNumbers } from './numbers.ts'

/** Number of records that each client must write before the next fault. */
const STEP = 30

/** The program in Failover.java: it prints its progress, and finally its result. */
class JavaNumbers {
  acknowledged = 0
  readonly #child
  readonly #exited: Promise<unknown>
  #lastLine = ''

  constructor(bootstrap: string, topic: string) {
    const source = join(compatFolder, 'cluster/Failover.java')
    this.#child = spawn('java', [...kafkaJava(), source, bootstrap, topic], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#exited = once(this.#child, 'close')
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      this.#lastLine = line
      if (line.startsWith('acknowledged ')) this.acknowledged = Number(line.slice(13))
    })
  }

  /**
   * Throws if the program found an error; otherwise returns how many partitions were read from a
   * follower.
   */
  async verify(): Promise<number> {
    this.#child.stdin.end('end\n')
    await this.#exited
    const [word, followers] = this.#lastLine.split(' ')
    if (word !== 'done') throw new Error(this.#lastLine)
    return Number(followers)
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }
}

/** A fault, and the recovery from it. */
export interface Trouble {
  readonly what: string
  begin(): Promise<void>
  end(): Promise<void>
}

/**
 * Runs kafkajs and the Java client through the faults, one after the other; both must make progress
 * during each of them. Throws if an acknowledged record is lost, duplicated or out of order.
 * Returns how many partitions the Java client read from a follower in its rack.
 */
export async function failOver(
  address: string,
  topics: readonly [string, string],
  troubles: readonly Trouble[],
): Promise<number> {
  const kafkajs = new KafkajsNumbers(address, topics[0])
  const java = new JavaNumbers(address, topics[1])
  try {
    const written = kafkajs.run()
    const goOn = async (why: string) => {
      const [ofKafkajs, ofJava] = [kafkajs.acknowledged + STEP / 3, java.acknowledged + STEP]
      await until(
        `both clients go on ${why}`,
        () => kafkajs.acknowledged >= ofKafkajs && java.acknowledged >= ofJava,
      )
    }
    await goOn('at first')
    for (const trouble of troubles) {
      await trouble.begin()
      await goOn(`while ${trouble.what}`)
      await trouble.end()
      await goOn(`after ${trouble.what}`)
    }
    kafkajs.end()
    await written
    await kafkajs.verify()
    return await java.verify()
  } finally {
    java.kill()
  }
}
