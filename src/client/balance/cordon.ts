import { alterConfigs, ConfigSource, describeConfigs } from '../configs.ts'
import type { KafkaClient } from '../kafka-client.ts'
import { nodeResource } from './throttle.ts'

export const CORDON_KEY = 'cordoned.log.dirs'

/** Keeps new partitions off nodes (KIP-1066). */
export class Cordon {
  readonly #client: KafkaClient
  /** Each node's value of `cordoned.log.dirs` before `add` replaced it, by node id. */
  readonly #before = new Map<number, string | undefined>()

  constructor(client: KafkaClient) {
    this.#client = client
  }

  get nodeIds(): number[] {
    return [...this.#before.keys()]
  }

  async add(id: number): Promise<void> {
    const [entries = []] = await describeConfigs(this.#client, [nodeResource(id)])
    const own = entries.find(
      ({ name, configSource }) =>
        name === CORDON_KEY && configSource === ConfigSource.dynamicBroker,
    )
    this.#before.set(id, own?.value ?? undefined)
    await this.#write(id, '*')
  }

  /** Restores the earlier value of `cordoned.log.dirs` on the nodes that are in service. */
  async undo(): Promise<void> {
    const live = await this.#client.withRetries(() => this.#client.nodes())
    for (const { id } of live.filter((each) => this.#before.has(each.id))) {
      await this.#write(id, this.#before.get(id))
      this.#before.delete(id)
    }
  }

  #write(id: number, value: string | undefined): Promise<void> {
    return alterConfigs(this.#client, nodeResource(id), [
      value === undefined
        ? { name: CORDON_KEY, operation: 'delete' }
        : { name: CORDON_KEY, operation: 'set', value },
    ])
  }
}
