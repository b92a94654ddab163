/** The labels in the form, by the names that the gateway has for its fields. */
const LABELS: ReadonlyMap<string, string> = new Map([
  ['name', 'Name'],
  ['topic', 'Topic'],
  ['url', 'URL'],
  ['secret', 'Secret'],
  ['headers', 'Headers'],
  ['concurrency', 'Concurrency'],
  ['maxAttempts', 'Attempts'],
  ['deadLetterTopic', 'Topic for dead letters'],
])

/** Rewords a refusal of the gateway, which speaks of the fields and the syntax of its JSON. */
export function inFormWords(message: string): string {
  return message
    .replace(/^\w+(?= must | is refused)/, (field) => LABELS.get(field) ?? field)
    .replace('another url; {} removes them', 'another URL; or tick “Remove the present headers”')
    .replace('name another in deadLetterTopic', 'name another in “Topic for dead letters”')
    .replace('must differ from topic', 'must differ from Topic')
    .replace(', or "unlimited"', ', or the word unlimited')
    .replace(/^a subscription needs .*/, 'A webhook needs a name, a topic and a URL.')
    .replace(/^there is a subscription /, 'there is a webhook ')
}
