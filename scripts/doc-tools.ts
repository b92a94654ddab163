import { execSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'

/** Installs TypeDoc and Mermaid, which the project's `npm ci` leaves out. Returns their folder. */
export function installDocTools(): string {
  const cwd = fileURLToPath(new URL('doc-tools', import.meta.url))
  execSync('npm install --no-save --ignore-scripts --prefer-offline', { cwd })
  return cwd
}
