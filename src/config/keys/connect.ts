import { parseNetwork } from '../../base/ip-network.ts'
import { type BrokerKeyRows, GIB, MIB } from './row.ts'

const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter'
const HOST_NAME = /^(\*\.)?[\w-]+(\.[\w-]+)*$/

export const connectKeys = {
  'ottla.connect.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: "Port of Kafka Connect's REST API, on the address of ottla.connect.listener; 0 for any free port. Nodes with it run the connectors. Unset: none.",
  },
  'ottla.connect.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the Connect service shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.connect.key.converter': {
    type: 'string',
    scope: 'cluster',
    default: JSON_CONVERTER,
    doc: 'The converter for keys of a connector that names none.',
  },
  'ottla.connect.value.converter': {
    type: 'string',
    scope: 'cluster',
    default: JSON_CONVERTER,
    doc: 'Like ottla.connect.key.converter, for values.',
  },
  'ottla.connect.key.converter.schemas.enable': {
    type: 'boolean',
    scope: 'cluster',
    default: true,
    doc: 'Whether each key carries its schema, if ottla.connect.key.converter is JsonConverter.',
  },
  'ottla.connect.value.converter.schemas.enable': {
    type: 'boolean',
    scope: 'cluster',
    default: true,
    doc: 'Like ottla.connect.key.converter.schemas.enable, for values.',
  },
  'ottla.connect.schema.registry.url': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'The Schema Registry of the default converters, if they need one. ottla.connect.allowed.hosts applies to it too.',
  },
  'ottla.connect.allowed.hosts': {
    type: 'list',
    scope: 'cluster',
    default: null,
    check: (value) => {
      const isKnown = (each: string) => each === '' || HOST_NAME.test(each) || parseNetwork(each)
      const unknown = value.split(',').find((each) => !isKnown(each.trim()))
      return unknown && `has "${unknown}", which is neither a host's name nor like 10.1.0.0/16`
    },
    doc: 'Where connectors may connect: public, private, loopback, networks such as 10.1.0.0/16, and names such as db or *.example.com. Unset: public; on a node that listens only on loopback, all three kinds. Link-local and metadata addresses are always refused.',
  },
  'ottla.connect.allowed.folders': {
    type: 'list',
    scope: 'node',
    default: null,
    namesPath: true,
    doc: 'Folders in which connectors may write files. Unset: none; on a node that listens only on loopback, any. Its log.dirs are always refused.',
  },
  'ottla.connect.allowed.variables': {
    type: 'list',
    scope: 'node',
    default: [],
    doc: 'Environment variables that the configuration of a connector may name with the provider env. A * at the end stands for any text. Whoever may create connectors can learn their values.',
  },
  'ottla.connect.allowed.files': {
    type: 'list',
    scope: 'node',
    default: [],
    namesPath: true,
    doc: 'Properties files, or folders with such files, that the configuration of a connector may name with the provider file. Whoever may create connectors can learn their values.',
  },
  'ottla.connect.lend.aws.credentials': {
    type: 'boolean',
    scope: 'node',
    default: false,
    doc: 'Whether a connector without an access key of its own gets the credentials that the AWS SDK finds on this node: in its variables, its files, or the role of the pod or the machine.',
  },
  'ottla.connect.memory.bytes': {
    type: 'long',
    scope: 'node',
    default: GIB,
    min: 192 * MIB,
    doc: 'Memory of the process of one connector, which fails beyond it.',
  },
  'ottla.connect.max.connectors': {
    type: 'int',
    scope: 'node',
    default: 200,
    min: 0,
    max: 10_000,
    doc: 'Connectors that the cluster may have. Each that runs is a process on one node.',
  },
  'ottla.connect.max.connectors.per.user': {
    type: 'int',
    scope: 'node',
    default: 50,
    min: 0,
    effect: 'none',
    doc: 'A limit for users without ALTER_CONFIGS on the cluster. They cannot create connectors.',
  },
} as const satisfies BrokerKeyRows
