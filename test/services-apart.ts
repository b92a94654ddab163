// Makes `startBroker` and `startCluster` run their services as `ottla serve` does: in a process of
// their own, which has the code of the last build.
import { vi } from 'vitest'

vi.mock(import('../src/launch/services.ts'), async (original) => {
  const real = await original()
  const startServices: typeof real.startServices = async (node) => {
    real.requireSecuredGateways(node.config)
    return real.startServices(node, await real.serviceProcessFor(node.config))
  }
  return { ...real, startServices }
})
