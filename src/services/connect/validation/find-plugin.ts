import { didYouMean } from '../../../base/nearest.ts'
import type { PluginDefinition } from '../plugins/definition.ts'
import { shortened } from '../plugins/values.ts'
import { simpleName } from './read-keys.ts'

/** As in Connect: by its class, also without the package, and then without the word for its kind. */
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

/** Says what there is in place of a class that `findPlugin` does not find. */
export function whatThereIs(definitions: readonly PluginDefinition[], name: string): string {
  const hint = didYouMean(shortened(name), definitions.flatMap(namesOf), '.')
  const all = definitions.map(({ className }) => className).join(', ')
  return `Ottla does not have it${hint} It has ${all}.`
}

/** Begins as Connect's message does, by which clients know it. */
export function unknownConnector(definitions: readonly PluginDefinition[], name: string): string {
  const what = `Failed to find any class that implements Connector and which name matches ${shortened(name)}`
  const others = 'For all other connectors, run Kafka Connect itself, which works with Ottla.'
  const webhooks = [/http/i, /sink/i].every((word) => word.test(shortened(name)))
    ? ' To send records to a URL, use a webhook: ottla subscription create --help'
    : ''
  return `${what}: ${whatThereIs(definitions, name)} ${others}${webhooks}`
}
