import { type Disk, DiskError } from '../env/env.ts'

const CONTENT = '# Ottla has made this folder for its data.\n*\n'

/**
 * Keeps a folder out of `git status`, if it can. Call it only for one that Ottla has just made:
 * any other may have files of the user.
 */
export function hideFromGit(disk: Disk, folder: string): void {
  try {
    const file = disk.open(`${folder}/.gitignore`, 'create')
    try {
      file.writeSync(Buffer.from(CONTENT), 0)
    } finally {
      file.close()
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
}
