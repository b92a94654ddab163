import { DirectoryInUse } from '../../../src/env/env.ts'
import { NodeDisk } from '../../../src/env/node/disk/disk.ts'

// A process that locks a directory, reports the result, and runs until it is killed.
const [directory, platform] = process.argv.slice(2)
Object.defineProperty(process, 'platform', { value: platform })
try {
  await new NodeDisk().lockDirectory(directory ?? '')
  process.stdout.write('held\n')
  process.stdin.resume()
} catch (error) {
  if (!(error instanceof DirectoryInUse)) throw error
  process.stdout.write('in use\n')
}
