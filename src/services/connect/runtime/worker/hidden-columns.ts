import { simpleName } from '../../plugins/names.ts'
import { listIn } from '../../plugins/values.ts'
import type { TaskSettings } from '../task.ts'

const UNWRAPS = /^(ExtractNewRecordState|UnwrapFromEnvelope)$/
/** These transforms leave the fields of a value their names, and add none. */
const KEEPS_NAMES =
  /\$Key$|^(Cast|MaskField|TimestampConverter)\$|^(Regex|Timestamp|ByLogicalTable|ToLogicalTopic)Router$|^(Filter|InsertHeader|DropHeaders|ValueToKey)$/

const HIDES = /^(MaskField|ReplaceField|ExtractField|HeaderFrom)\$|^(EventRouter|Filter)$/
const FIELD_LISTS = ['field.include.list', 'field.exclude.list', 'fields.whitelist']

/** Whether a transform or a sink's list of fields keeps a part of the input from the output. */
export function hidesAnything({ transforms, connector }: TaskSettings): boolean {
  return (
    transforms.some(({ className }) => HIDES.test(simpleName(className))) ||
    FIELD_LISTS.some((key) => connector.config[key])
  )
}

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
