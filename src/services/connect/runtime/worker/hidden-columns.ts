import { simpleName } from '../../plugins/names.ts'
import { listIn } from '../../plugins/values.ts'
import type { TaskSettings } from '../task.ts'

const UNWRAPS = /^(ExtractNewRecordState|UnwrapFromEnvelope)$/
/** These transforms leave the fields of a value their names, and add none. */
const KEEPS_NAMES =
  /\$Key$|^(Cast|MaskField|TimestampConverter)\$|^(Regex|Timestamp|ByLogicalTable|ToLogicalTopic)Router$|^(Filter|InsertHeader|DropHeaders|ValueToKey)$/

/**
 * Returns the fields that `MaskField` masks or `ReplaceField` excludes, as far as they can only be
 * columns of a source's tables.
 */
export function hiddenColumnsOf({ transforms }: Pick<TaskSettings, 'transforms'>): string[] {
  const hidden: string[] = []
  let isRow = false
  for (const { className, config } of transforms) {
    const name = simpleName(className)
    if (isRow && name === 'MaskField$Value') hidden.push(...listIn(config['fields']))
    if (isRow && name === 'ReplaceField$Value')
      hidden.push(...listIn(config['exclude'] ?? config['blacklist']))
    // The unwrapping can add fields under any name.
    if (UNWRAPS.test(name)) isRow = !config['add.fields']
    else if (!KEEPS_NAMES.test(name)) isRow = false
  }
  return hidden.filter((field) => field !== '__deleted')
}
