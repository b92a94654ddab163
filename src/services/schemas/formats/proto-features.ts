import { type Container, type Element, type Field, type ProtoFile, wordOf } from './proto-file.ts'
import { isPackable } from './proto-wire.ts'

/** The features of editions that decide how a record is written. */
const FEATURES = [
  'field_presence',
  'repeated_field_encoding',
  'message_encoding',
  'enum_type',
] as const
type Features = Readonly<Partial<Record<(typeof FEATURES)[number], string>>>

/** The features of proto2 and proto3, where they differ from the defaults of the editions. */
const DEFAULTS: Readonly<Record<string, Features>> = {
  proto2: { repeated_field_encoding: 'EXPANDED', enum_type: 'CLOSED' },
  proto3: { field_presence: 'IMPLICIT' },
}

/** Notes in each field and enum what the syntax, its label and the options around it mean. */
export function applyFeatures(file: ProtoFile): void {
  applyInside(file, inherited(DEFAULTS[file.syntax] ?? {}, file))
}

function applyInside(container: Container, features: Features): void {
  for (const field of container.extensions) applyTo(field, features, false)
  for (const type of container.enums)
    type.isClosed = inherited(features, type).enum_type === 'CLOSED'
  for (const message of container.messages) {
    const own = inherited(features, message)
    const ofOneofs = new Map(message.oneofs.map((oneof) => [oneof, inherited(own, oneof)]))
    for (const field of message.fields) {
      applyTo(field, (field.oneof && ofOneofs.get(field.oneof)) ?? own, message.isMapEntry === true)
    }
    applyInside(message, own)
  }
}

function applyTo(field: Field, around: Features, isInMap: boolean): void {
  const features = inherited(around, field)
  const { label, type, oneof, extendeeName } = field
  const packed = wordOf(field.options, 'packed')
  const isMessage = type?.kind === 'message'
  field.isRequired = label === 'required' || features.field_presence === 'LEGACY_REQUIRED'
  field.isPacked =
    label === 'repeated' &&
    isPackable(field) &&
    (packed === undefined ? features.repeated_field_encoding !== 'EXPANDED' : packed === 'true')
  field.isDelimited =
    field.isGroup === true ||
    (isMessage && !type.isMapEntry && !isInMap && features.message_encoding === 'DELIMITED')
  field.hasPresence =
    features.field_presence !== 'IMPLICIT' ||
    isMessage ||
    isInMap ||
    (label ?? oneof ?? extendeeName) !== undefined
}

function inherited(around: Features, { options }: Element): Features {
  if (options.length === 0) return around
  const set = options.flatMap(({ name, value }) =>
    name === 'features' && value.kind === 'message' ? value.fields : [],
  )
  return Object.fromEntries(FEATURES.map((name) => [name, wordOf(set, name) ?? around[name]]))
}
