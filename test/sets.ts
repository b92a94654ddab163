import { sourcesBelow } from './repository/sources.ts'

/**
 * The sets of tests that `npm test` leaves out. A file that none of them names is in the set
 * `quick`. If it takes more than two seconds, give its slow tests `{ tags: 'system' }`, or add the
 * whole file to `system`.
 */
export const SETS = {
  /** The rules for the code that Biome cannot check. `npm run lint` runs them. */
  lint: [
    'test/repository/{conventions,cycles,json-from-outside,layers,one-of-each,synchronous-calls}.test.ts',
    'test/unit/config/readers.test.ts',
  ],
  /** The packed package, and what earlier releases have promised and stored. */
  release: ['test/{package,releases}/**/*.test.ts', 'test/docs/library-page.test.ts'],
  /** Long simulations, models, clusters of processes and walks through the manual. */
  slow: [
    'test/{cluster,operator,slow}/**/*.test.ts',
    'test/sim/{bad-disk,breakages,clocks,cluster,compacted-replicas,enumeration,failover,first-node,histories,lost-disks,metadata-damage,quorum,retries,simulate,slow-links}.test.ts',
    'test/sim/services/simulate.test.ts',
    'test/docs/{examples,first-pages,twins}.test.ts',
    'test/hostile/fuzz.test.ts',
    'test/unit/broker/group/{properties,consumer-properties}.test.ts',
    'test/unit/broker/log/crash.test.ts',
    'test/unit/broker/quorum/{raft-simulation,three-nodes}.test.ts',
    'test/unit/broker/replica/random-run.test.ts',
    'test/unit/cli/local-cluster/{health,joinable,ottla-cluster}.test.ts',
    'test/unit/cli/tools/outages.test.ts',
    'test/unit/services/sql/continuous/unwindowed.test.ts',
  ],
  /** Access, bad input, commands as processes, and the longer tests of each module. */
  system: [
    'test/{access,fuzz}/**/*.test.ts',
    'test/hostile/!(fuzz).test.ts',
    'test/repository/sets.test.ts',
    'test/sim/{frozen-leader,full-disk,handover,idle,slow-nodes}.test.ts',
    ...Object.entries({
      broker: 'roles',
      'broker/api': 'authorization,checked-batches,response-sizes',
      'broker/backup': 'clean-stop,copies',
      'broker/group': 'lost-responses,restart',
      'broker/like': 'library',
      'broker/log': 'check-pool,cleaner-thread,compaction-model,damage-fuzz,inspection-wal',
      'broker/log/**':
        'cut-crash,damaged-wal,healing-crash,log-manager,model,open-files,read,truncation,two-disks',
      'broker/metrics': 'metrics,uncommitted-lag',
      'broker/quorum': 'sole-voter-log',
      'broker/replica':
        'back-pressure,delivery-property,fetch-sessions,follower-plan,misplaced-keys,replication,session-order',
      'broker/server': 'forwarding,limits,node-logins,reading-model,sasl,secure-cluster,tls',
      'broker/share': 'acquirer,subscribed-records,waiting-dead-letters',
      'broker/tiered': 'local-faults,probe,reading',
      cli: 'chaos-and-check,command-table,descriptors,detach,embedded-kafka,failover,first-port,growing-cluster,healthcheck,image-nodes,init,instances,main,registry-access,run,services',
      'cli/compose': 'commands',
      'cli/engine': 'run,security',
      'cli/restore': 'restore-cluster,restore-command',
      'cli/tools':
        'bootstrap-controller,commands,input-records,kafka-admin,produce,reassignment-throttles,sql',
      'cli/**': 'cut-off-node,first-node-down,join,node-down',
      client: 'kafka-client,leases,oauth,share-consumer,transactional-producer',
      config: 'bitnami',
      embed:
        'admin-port,compiled-code,controls,faults,gateways,rejoins,reset,slips,sql,start-cluster,test-process',
      'embed/chaos': 'chaos',
      'embed/check': 'acls,consumers',
      'embed/init': 'acls,init-file,loading,yaml-file',
      env: 'directory-lock,freed-memory,http-admission,http-server,network,object-stores,send-files,socket-contract,trust-anchors',
      gateways: 'ended-logins,openapi,owners,webhook-access,webhooks',
      'gateways/event-hubs': 'links,messages,owner-levels,tokens',
      'gateways/events': 'guards,streams',
      'gateways/iot-hub': 'devices',
      'gateways/kinesis': 'fan-out,records,resharding,streams',
      'gateways/mqtt/**': 'access,conformance,metrics,sessions',
      'gateways/pubsub': 'delivery,losses,replay-and-push,resources',
      'gateways/rest-proxy': 'v2',
      http: 'health',
      launch: 'access-rule,own-logins,early-clients,probes,services',
      like: 'own-clients',
      mirror: 'copying,credentials,stopping',
      protocol: 'round-trip',
      records: 'codecs',
      'security/sasl': 'http-login,oauth-bearer',
      services: 'new-topics,own-topics,secret-commands,secrets,state-topics',
      'services/connect/files': 'changing-types,exactly-once,options',
      'services/connect/runtime': 'sink-group',
      'services/console':
        'acting,copying,edits,figures,finding,outages,redrive,search,services,stuck,webhook-retries',
      'services/registry': 'lasting-ids,registry,stored-versions,subject-acls',
      'services/schemas': '*-properties,json-schema,record-decoder,samples,schema-workers',
      'services/sql': 'changing-json,other-dialects',
      'services/sql/adhoc': 'columns,pruning',
      'services/sql/continuous':
        'advice,change-events,check,clocks,csv,disorderly-time,exact-results,guarantees,operators,quotients,records,stored-state,time-to-live,whole-tables,windows',
    }).flatMap(([folder, names]) =>
      names.split(',').map((name) => `test/unit/${folder}/${name}.test.ts`),
    ),
  ],
}

/** Returns the files whose slow tests `npm test` skips. The set `system` runs these files whole. */
export function filesWithSystemTag(): string[] {
  return sourcesBelow('test')
    .filter(({ path, text }) => path.endsWith('.test.ts') && /\btags: \[?'system'/.test(text))
    .map(({ path }) => path)
}
