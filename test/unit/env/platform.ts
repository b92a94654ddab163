import { onTestFinished } from 'vitest'

/** Makes the process take itself for one on another system, until the test ends. */
export function imitate(system: string): void {
  const { platform } = process
  Object.defineProperty(process, 'platform', { value: system })
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: platform }))
}
