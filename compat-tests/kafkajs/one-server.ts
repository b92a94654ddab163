import type { TestProject } from 'vitest/node'
import { startServer } from '../servers/start-server.ts'

declare module 'vitest' {
  export interface ProvidedContext {
    address: string
  }
}

/** Starts one broker for all test files; tests use unique names. */
export default async function setUp(project: TestProject): Promise<() => Promise<void>> {
  const server = await startServer()
  project.provide('address', server.address)
  return () => server.dispose()
}
