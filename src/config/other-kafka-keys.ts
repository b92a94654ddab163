/**
 * The broker keys of Apache Kafka 0.10 to 4.4 that have no row here, including its internal ones.
 * Most are for parts that Ottla lacks: ZooKeeper, Kerberos, Java plug-ins and pools of threads.
 */
export const OTHER_KAFKA_KEYS: ReadonlySet<string> = new Set(
  `
  add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms
  alter.config.policy.kraft.compatibility.enable authorizer.zookeeper.connection.timeout.ms
  authorizer.zookeeper.max.in.flight.requests authorizer.zookeeper.session.timeout.ms
  authorizer.zookeeper.url broker.id.generation.enable
  controller.performance.always.log.threshold.ms controller.performance.sample.period.ms
  controller.socket.timeout.ms delegation.token.master.key eligible.leader.replicas.enable
  group.consumer.assignor.offload.enable group.coordinator.background.threads
  group.coordinator.cached.buffer.max.bytes group.share.assignor.offload.enable
  group.share.assignors group.share.dlq.manager.class.name group.share.enable
  group.share.initialize.retry.interval.ms group.share.max.groups group.share.persister.class.name
  group.streams.assignor.offload.enable group.streams.assignors
  group.streams.topology.description.plugin.class internal.metadata.delete.delay.millis
  internal.metadata.log.segment.bytes internal.metadata.max.batch.size.in.bytes
  internal.metadata.max.fetch.size.in.bytes kafka.csv.metrics.dir kafka.csv.metrics.reporter.enabled
  max.request.partition.size.limit metadata.log.segment.min.bytes password.encoder.cipher.algorithm
  password.encoder.iterations password.encoder.key.length password.encoder.keyfactory.algorithm
  password.encoder.old.secret password.encoder.secret quota.consumer.default quota.producer.default
  remote.log.index.file.cache.total.size.bytes remote.log.index.file.cache.ttl.ms
  remote.log.manager.copy.quota.window.num remote.log.manager.copy.quota.window.size.seconds
  remote.log.manager.expiration.thread.pool.size remote.log.manager.fetch.quota.window.num
  remote.log.manager.fetch.quota.window.size.seconds remote.log.manager.follower.thread.pool.size
  remote.log.manager.task.retry.backoff.max.ms remote.log.manager.task.retry.backoff.ms
  remote.log.manager.task.retry.jitter remote.log.manager.thread.pool.size
  remote.log.metadata.custom.metadata.max.bytes remote.log.metadata.manager.class.name
  remote.log.metadata.manager.class.path remote.log.metadata.manager.impl.prefix
  remote.log.metadata.manager.listener.name remote.log.reader.max.pending.tasks
  remote.log.reader.threads remote.log.storage.manager.class.name
  remote.log.storage.manager.class.path remote.log.storage.manager.impl.prefix
  reserved.broker.max.id sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin
  sasl.kerberos.principal.to.local.rules sasl.kerberos.ticket.renew.jitter
  sasl.kerberos.ticket.renew.window.factor sasl.login.class sasl.login.connect.timeout.ms
  sasl.login.read.timeout.ms sasl.login.refresh.buffer.seconds sasl.login.refresh.min.period.seconds
  sasl.login.refresh.window.factor sasl.login.refresh.window.jitter sasl.login.retry.backoff.max.ms
  sasl.login.retry.backoff.ms sasl.oauthbearer.assertion.algorithm
  sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds
  sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
  sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
  sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file
  sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.assertion.template.file
  sasl.oauthbearer.client.credentials.client.id sasl.oauthbearer.client.credentials.client.secret
  sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.jwt.validator.class sasl.oauthbearer.scope
  server.max.startup.time.ms share.coordinator.append.linger.ms
  share.coordinator.cached.buffer.max.bytes share.coordinator.cold.partition.snapshot.interval.ms
  share.coordinator.load.buffer.size share.coordinator.snapshot.update.records.per.snapshot
  share.coordinator.state.topic.compression.codec share.coordinator.state.topic.prune.interval.ms
  share.coordinator.threads share.coordinator.write.timeout.ms share.fetch.max.fetch.records
  share.fetch.purgatory.purge.interval.requests ssl.allow.dn.changes ssl.allow.san.changes
  unclean.leader.election.interval.ms unstable.api.versions.enable unstable.feature.versions.enable
  unstable.metadata.versions.enable zookeeper.clientCnxnSocket zookeeper.connect
  zookeeper.connection.timeout.ms zookeeper.max.in.flight.requests
  zookeeper.metadata.migration.enable zookeeper.metadata.migration.min.batch.size
  zookeeper.session.timeout.ms zookeeper.set.acl zookeeper.ssl.cipher.suites
  zookeeper.ssl.client.enable zookeeper.ssl.crl.enable zookeeper.ssl.enabled.protocols
  zookeeper.ssl.endpoint.identification.algorithm zookeeper.ssl.keystore.location
  zookeeper.ssl.keystore.password zookeeper.ssl.keystore.type zookeeper.ssl.ocsp.enable
  zookeeper.ssl.protocol zookeeper.ssl.truststore.location zookeeper.ssl.truststore.password
  zookeeper.ssl.truststore.type zookeeper.sync.time.ms
  `
    .trim()
    .split(/\s+/),
)
