import { bundledScript } from '../../../base/packages.ts'

/** The function that Yarn's Plug'n'Play adds to node:module. */
interface PlugAndPlay {
  findPnpApi?(path: string): { resolveRequest(request: string, issuer: string): string } | null
}

/**
 * Returns the arguments of Node that run a script of this package in a process without this one's
 * NODE_OPTIONS. Under Yarn's Plug'n'Play they load Yarn's hook, without which Node finds no package.
 */
export function scriptWords(script: string): string[] {
  const path = bundledScript(script)
  const modules = process.getBuiltinModule('node:module') as PlugAndPlay
  const hook = modules.findPnpApi?.(path)?.resolveRequest('pnpapi', path)
  return hook === undefined ? [path] : ['--require', hook, path]
}
