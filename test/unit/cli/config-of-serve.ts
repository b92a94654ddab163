import { configure } from '../../../src/cli/commands/configuration.ts'
import { parseServe } from '../../../src/cli/parse-serve.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { planSingle } from '../../../src/launch/plan-cluster.ts'

/** Returns the configuration of `ottla serve` with these words, and with what its folders store. */
export async function configOfServe(...words: readonly string[]): Promise<BrokerConfig> {
  const { spec } = await configure(parseServe(words), {})
  return new BrokerConfig(planSingle(spec).nodes[0]!.settings)
}
