import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { kafkaJava } from '../java/kafka-java.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { within } from '../servers/until.ts'

/** Main classes of the tools in Kafka's bin folder. */
const mainClasses = {
  'kafka-cluster': 'org.apache.kafka.tools.ClusterTool',
  'kafka-configs': 'org.apache.kafka.tools.ConfigCommand',
  'kafka-features': 'org.apache.kafka.tools.FeatureCommand',
  'kafka-leader-election': 'org.apache.kafka.tools.LeaderElectionCommand',
  'kafka-log-dirs': 'org.apache.kafka.tools.LogDirsCommand',
  'kafka-metadata-quorum': 'org.apache.kafka.tools.MetadataQuorumCommand',
  'kafka-reassign-partitions': 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  'kafka-topics': 'org.apache.kafka.tools.TopicCommand',
} as const
export type Tool = keyof typeof mainClasses

/** Runs the tools one after the other in a single Java process. */
export class Tools {
  readonly #bootstrap: readonly string[]
  readonly #child: ChildProcess
  readonly #waiting: ((line: string) => void)[] = []

  constructor(address: string) {
    this.#bootstrap = ['--bootstrap-server', address]
    this.#child = spawn('java', [...kafkaJava(), join(compatFolder, 'java/Tools.java')], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    createInterface({ input: this.#child.stdout! }).on('line', (line) => {
      this.#waiting.shift()?.(line)
    })
    // Invalid arguments end the whole process.
    this.#child.once('exit', (code) => this.#waiting.shift()?.(String(code)))
  }

  /** Returns the output of the tool. Throws if its exit code is not 0. */
  async call(tool: Tool, ...parameters: string[]): Promise<string> {
    const { code, printed } = await this.run(tool, ...parameters)
    if (code === 0) return printed
    throw new Error(`${tool} ${parameters.join(' ')} ended with ${code}: ${printed}`)
  }

  async run(tool: Tool, ...parameters: string[]): Promise<{ code: number; printed: string }> {
    const [first = '', ...rest] = parameters
    // kafka-cluster expects its sub-command before the options, the others accept it after them.
    const words =
      tool === 'kafka-cluster'
        ? [first, ...this.#bootstrap, ...rest]
        : [...this.#bootstrap, ...parameters]
    const response = new Promise<string>((resolve) => this.#waiting.push(resolve))
    this.#child.stdin?.write(`${[mainClasses[tool], ...words].join('\t')}\n`)
    const line = await within(`${tool} ${parameters.join(' ')} ends`, response)
    const [code, printed = ''] = line.split(' ')
    return { code: Number(code), printed: Buffer.from(printed, 'base64').toString() }
  }

  end(): void {
    this.#child.kill('SIGKILL')
  }
}
