// Reads the settings that `ottla restore` and `--join` have left in the folders of a node.
import { readMetaProperties } from '../broker/log/directories/meta-properties.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import { lenientText } from '../config/file-text.ts'
import { PropertiesError } from '../config/properties.ts'
import { fileSettings } from '../config/settings.ts'
import {
  applyingSettings,
  JOINED_SETTINGS,
  MEMBERSHIP,
  RESTORED_SETTINGS,
} from '../config/stored-settings.ts'
import { type Disk, DiskError } from '../env/env.ts'
import { StartRefused } from './cluster-spec.ts'

export interface StoredSettings {
  readonly all: readonly Setting[]
  /** Those that an earlier start has taken over from the cluster, if one has. */
  readonly joined: readonly Setting[] | undefined
  /** Those with which the node finds its cluster again. They are not among `all`. */
  readonly membership: readonly Setting[]
}

/** Returns the stored settings that `given` does not override. */
export function storedSettings(
  disk: Disk,
  dataDirs: readonly string[],
  given: BrokerConfig,
): StoredSettings {
  const folders = given.get('ottla.storage') === 'memory' ? [] : dataDirs
  const [restored = []] = folders.flatMap((folder) => settingsIn(disk, folder, RESTORED_SETTINGS))
  const [joined] = folders.flatMap((folder) =>
    settingsIn(disk, folder, JOINED_SETTINGS).flatMap((all) => {
      // A file with another id, or with none, is that of a join that has failed.
      const id = all.find(({ key }) => key === 'ottla.cluster.id')
      if (id === undefined || id.value !== readMetaProperties(disk, folder)?.clusterId) return []
      return [applyingSettings(all.toSpliced(all.indexOf(id), 1), given)]
    }),
  )
  const [membership = []] = folders.flatMap((folder) =>
    settingsIn(disk, folder, MEMBERSHIP).filter((all) => {
      const id = all.find(({ key }) => key === 'ottla.cluster.id')?.value
      return id !== undefined && id === (readMetaProperties(disk, folder)?.clusterId ?? id)
    }),
  )
  const all = [...applyingSettings(restored, given), ...(joined ?? [])]
  return { all, joined, membership: applyingSettings(membership, given) }
}

/** Returns the content of the file as the only item of a list, or no item if there is no file. */
function settingsIn(disk: Disk, folder: string, file: string): Setting[][] {
  const path = `${folder}/${file}`
  try {
    const bytes = disk.readWhole(path)
    return bytes === undefined ? [] : [fileSettings(lenientText(bytes), path)]
  } catch (error) {
    if (error instanceof PropertiesError) throw new StartRefused(`${path} ${error.message}`)
    // The broker reports a folder that it cannot use, and may go on with its others.
    if (error instanceof DiskError && !isListed(disk, folder, file)) return []
    throw error
  }
}

function isListed(disk: Disk, folder: string, file: string): boolean {
  try {
    return disk.list(folder).some(({ name }) => name === file)
  } catch (error) {
    if (error instanceof DiskError) return false
    throw error
  }
}
