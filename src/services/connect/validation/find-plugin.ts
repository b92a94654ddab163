import { didYouMean } from '../../../base/nearest.ts'
import type { PluginDefinition } from '../plugins/definition.ts'
import { simpleName } from '../plugins/names.ts'
import { shortenText } from '../plugins/values.ts'

const APICURIO =
  "Ottla does not have Apicurio's converters. Use io.confluent.connect.avro.AvroConverter, with Apicurio's API for Confluent's clients as its schema.registry.url: http://HOST:8080/apis/ccompat/v7. Other clients of the topic must use Confluent's wire format too."

/** Finds a plugin by its class. As in Connect, the package and `Connector` may be left out. */
export function findPlugin<Definition extends PluginDefinition>(
  definitions: readonly Definition[],
  name: string,
): Definition | undefined {
  return definitions.find((definition) => namesOf(definition).includes(name.trim()))
}

function namesOf({ className }: PluginDefinition): string[] {
  const simple = simpleName(className)
  return [className, simple, simple.replace(/(?<=.)(Connector|Converter)$/, '')]
}

/** Returns advice for a class that `findPlugin` does not find, with the available classes. */
export function whatThereIs(definitions: readonly PluginDefinition[], name: string): string {
  if (name.includes('apicurio')) return APICURIO
  const isOfParts = findPlugin(definitions, `${name}$Value`) !== undefined
  if (isOfParts)
    return 'Add $Key or $Value to it. A shell removes them unless they are in single quotes.'
  const hint = didYouMean(shortenText(name), definitions.flatMap(namesOf), '.')
  const all = definitions.map(({ className, type }) =>
    type === 'transformation' ? simpleName(className) : className,
  )
  return `Ottla does not have it${hint} It has ${all.join(', ')}. Kafka Connect itself runs all others against Ottla.`
}

/** Returns the error for an unknown class. Clients recognize Connect's first words in it. */
export function unknownConnector(definitions: readonly PluginDefinition[], name: string): string {
  const what = `Failed to find any class that implements Connector and which name matches ${shortenText(name)}`
  const webhooks = [/http/i, /sink/i].every((word) => word.test(shortenText(name)))
    ? ' To send records to a URL, use a webhook: ottla subscription create --help'
    : ''
  return `${what}: ${whatThereIs(definitions, name)}${webhooks}`
}
