// Divides the slow and system tests into suites. A file of tests belongs to the suite that has the
// longest start of its path, so each file is in exactly one.

/** The paths are below `test/`. */
export const TEST_GROUPS: Readonly<Record<string, readonly string[]>> = {
  'tests-enumeration': ['sim/enumeration'],
  'tests-sim': ['sim/'],
  'tests-sim-breakages': ['sim/breakages'],
  'tests-sim-cluster': ['sim/cluster', 'sim/failover', 'sim/quorum', 'sim/metadata-damage'],
  'tests-sim-bad-disk': [
    'sim/bad-disk',
    'sim/lost-disks',
    'sim/compacted-replicas',
    'sim/first-node',
    'sim/histories',
  ],
  'tests-sim-services': ['sim/services/'],
  'tests-log': ['unit/broker/log/'],
  'tests-replication': ['unit/broker/replica/', 'unit/broker/quorum/', 'cluster/'],
  'tests-broker': ['unit/broker/'],
  'tests-storage': ['slow/broker/', 'slow/foreign-files/'],
  'tests-damage': ['slow/damage/'],
  'tests-operator': ['operator/', 'slow/operations/'],
  'tests-procedures': ['slow/operations/procedures', 'slow/operations/reader', 'slow/cli/backup'],
  'tests-secured': ['operator/secured/'],
  'tests-secured-years': ['operator/secured/years'],
  'tests-older-nodes': ['slow/older-nodes'],
  'tests-hostile': ['hostile/', 'fuzz/', 'access/'],
  'tests-cli': ['unit/cli/'],
  'tests-import-restore': ['unit/cli/import/', 'unit/cli/restore/'],
  'tests-tools': ['unit/cli/tools/', 'slow/cli/'],
  'tests-options': ['slow/options/'],
  'tests-embed': ['unit/embed/', 'slow/embed/'],
  'tests-look-alikes': ['slow/look-alikes/'],
  'tests-docs': ['docs/', 'slow/docs/'],
  'tests-mirror': ['unit/mirror/', 'slow/mirror/'],
  'tests-services': ['unit/services/', 'slow/secrets', 'slow/service-process', 'slow/webhooks'],
  'tests-console': ['unit/services/console/'],
  'tests-year': ['slow/year-of-services/'],
  'tests-connect': ['unit/services/connect/', 'unit/services/notices/', 'slow/connect-'],
  'tests-sql': ['unit/services/sql/', 'slow/sql'],
  'tests-gateways': ['unit/gateways/', 'slow/gateways/'],
  'tests-protocols': ['slow/protocols/'],
  'tests-kinesis': ['unit/gateways/kinesis/', 'slow/gateways/kinesis'],
  'tests-pubsub': ['unit/gateways/pubsub/', 'slow/gateways/pubsub'],
  'tests-mqtt': ['unit/gateways/mqtt/', 'slow/gateways/mqtt'],
  'tests-others': [''],
}

const LONGEST_FIRST = Object.entries(TEST_GROUPS)
  .flatMap(([name, starts]) => starts.map((start) => ({ name, start: `test/${start}` })))
  .sort((a, b) => b.start.length - a.start.length)

/** Returns undefined for a path outside of `test/`. */
export function testGroupOf(path: string): string | undefined {
  return LONGEST_FIRST.find(({ start }) => path.startsWith(start))?.name
}
