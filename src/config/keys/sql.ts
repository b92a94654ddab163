import { type BrokerKeyRows, GIB, MIB, MINUTE_MS } from './row.ts'

/** Keys of the SQL service. The limits also hold for the SQL of the console. */
export const sqlKeys = {
  'ottla.sql.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of the SQL service, on the address of ottla.sql.listener; 0 for any free port. Nodes with it run the continuous queries. Unset: none.',
  },
  'ottla.sql.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the SQL service shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.sql.memory.bytes': {
    type: 'long',
    scope: 'node',
    default: GIB,
    min: 384 * MIB,
    doc: 'Memory of the process of one query, which is killed beyond it. DuckDB spills to disk well before.',
  },
  'ottla.sql.disk.bytes': {
    type: 'long',
    scope: 'node',
    default: 10 * GIB,
    min: 0,
    doc: 'What one query may spill to the folder for temporary files (TMPDIR).',
  },
  'ottla.sql.max.queries': {
    type: 'int',
    scope: 'node',
    default: 50,
    min: 0,
    max: 10_000,
    doc: 'Continuous queries that the cluster may have. Each that runs is a process on one node.',
  },
  'ottla.sql.max.queries.per.user': {
    type: 'int',
    scope: 'node',
    default: 20,
    min: 0,
    doc: 'Continuous queries of one creator, unless that one has ALTER_CONFIGS on the cluster.',
  },
  'ottla.sql.adhoc.timeout.ms': {
    type: 'int',
    scope: 'node',
    default: 2 * MINUTE_MS,
    min: 1,
    doc: 'Time after which an ad hoc query from the console or over HTTP is ended.',
  },
  'ottla.sql.adhoc.max.result.bytes': {
    type: 'int',
    scope: 'node',
    default: 16 * MIB,
    min: 1_024,
    max: 128 * MIB,
    doc: 'Size of the rows of an ad hoc query, as JSON. Further rows are left out, which the result says.',
  },
  'ottla.sql.adhoc.max.running': {
    type: 'int',
    scope: 'node',
    default: 8,
    min: 0,
    doc: 'Ad hoc queries at a time, on each port of a node. 0 allows none.',
  },
  'ottla.sql.adhoc.max.running.per.user': {
    type: 'int',
    scope: 'node',
    default: 2,
    min: 1,
    doc: 'How many of them one user may have, or one address without a login.',
  },
} as const satisfies BrokerKeyRows
