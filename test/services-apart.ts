// Makes `startBroker` and `startCluster` run their services as `ottla serve` does: in a process of
// their own, which has the code of the last build.
import { vi } from 'vitest'
import { checkAccessRule } from '../src/launch/access-rule.ts'

vi.mock(import('../src/launch/services.ts'), async (original) => {
  const real = await original()
  const startServices: typeof real.startServices = async (node) => {
    checkAccessRule(node.config)
    return real.startServices(node, await real.serviceProcessFor(node.config))
  }
  return { ...real, startServices }
})
