import { type BrokerKeyRows, DAY_MS, HOUR_MS } from './row.ts'

/** Refuses names that begin with `_`, so devices cannot reach topics of brokers and services. */
function checkTopic(name: string): string | undefined {
  return /^[a-zA-Z0-9][\w.-]{0,248}$/.test(name)
    ? undefined
    : 'must be the name of a topic, and begin with a letter or a digit'
}

function isHost(text: string): boolean {
  if (text.includes(':')) return URL.canParse(`http://[${text}]`)
  if (/^[\d.]+$/.test(text)) return URL.parse(`http://${text}`)?.hostname === text
  return /^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(text)
}

function checkNames(text: string): string | undefined {
  const wrong = text
    .split(',')
    .map((name) => name.trim())
    .find((name) => name !== '' && !isHost(name))
  return wrong && `has ${wrong}, which is no host name or address; leave out scheme and port`
}

export const iotHubKeys = {
  'ottla.iot.hub.telemetry.topic': {
    type: 'string',
    scope: 'cluster',
    default: 'iothub-telemetry',
    check: checkTopic,
    doc: 'The topic for the telemetry of IoT Hub devices. The key of a record is the id of its device.',
  },
  'ottla.iot.hub.command.topic': {
    type: 'string',
    scope: 'cluster',
    default: 'iothub-commands',
    check: checkTopic,
    doc: 'The topic whose records are cloud-to-device messages, each for the IoT Hub device whose id is its key.',
  },
  'ottla.iot.hub.command.ttl.ms': {
    type: 'long',
    scope: 'cluster',
    default: HOUR_MS,
    min: 1_000,
    max: 2 * DAY_MS,
    doc: 'How long a cloud-to-device message without an expiry time of its own waits for its device.',
  },
  'ottla.iot.hub.certificate.names': {
    type: 'list',
    scope: 'node',
    default: [],
    check: checkNames,
    doc: 'Host names and addresses for the certificate that the MQTT port has if its listener has no TLS, besides localhost and the hosts of the nodes. A new name makes a new CA, which all devices must be given.',
  },
} as const satisfies BrokerKeyRows
