package org.apache.kafka.common.test.junit;

import static java.util.Map.entry;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.apache.kafka.common.utils.internals.AppInfoParser;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs integration tests of Apache Kafka, and prints a line for each. It runs the given classes and methods (`Class#method`).
 * Without any, it runs those that are listed here: with `-Dtools=true` the tests of Kafka's tools, and otherwise the rest.
 */
public final class KafkaTests implements TestExecutionListener {
  private static final String CORE = "kafka.server.";
  private static final String SERVER = "org.apache.kafka.server.";
  private static final String TOOLS = "org.apache.kafka.tools.";

  /**
   * Test classes by area. These also use a ClusterInstance, but are not included:
   *
   * <ul>
   *   <li>(Sasl)ApiVersionsRequestTest: expects the APIs between Kafka's nodes too.
   *   <li>FeatureCommandTest, ClusterToolTest, BrokerApiVersionsCommandTest: compare the exact list of what Kafka supports.
   *   <li>ReassignPartitionsCommandTest: compares the text of an error, and times out on a busy machine.
   *   <li>DescribeQuorumRequestTest, and some tests of TopicCommandTest and MetadataQuorumCommandTest: need controllers that are not
   *       brokers.
   *   <li>EligibleLeaderReplicasIntegration-, UncleanLeaderElectionTest: change eligible.leader.replicas.version, which has no effect in Ottla.
   *   <li>ConfigCommandIntegrationTest: compares exact messages, and changes key stores and loggers at run time.
   *   <li>ResetIntegrationTest: needs TLS, for which the nodes have no certificates.
   *   <li>ConsumerGroupCommandAuthorization-, EndToEndClusterId-, MonitorablePluginsIntegrationTest,
   *       StreamsGroupTopologyDescription(NoPlugin)RequestTest: load Java classes into the broker, or ask for them.
   *   <li>LogOffset-, ReplicaFetch-, MinInSyncReplicasConfig-, LogManager-, GroupCoordinatorIntegrationTest: access the logs inside Kafka's
   *       brokers.
   *   <li>BootstrapControllersIntegration-, BrokerRegistrationRequest-, AllocateProducerIdsRequest-, RaftClusterSnapshot-,
   *       BrokerMetricNamesTest: access the controllers and metrics inside Kafka's servers.
   * </ul>
   */
  private static final Map<String, List<String>> CLASSES = Map.of(
      "groups", List.of(
          CORE + "ConsumerGroupDescribeRequestTest",
          CORE + "ConsumerGroupHeartbeatRequestTest",
          CORE + "ConsumerProtocolMigrationTest",
          CORE + "DeleteGroupsRequestTest",
          CORE + "DescribeGroupsRequestTest",
          CORE + "HeartbeatRequestTest",
          CORE + "JoinGroupRequestTest",
          CORE + "LeaveGroupRequestTest",
          CORE + "ListGroupsRequestTest",
          CORE + "ShareFetchAcknowledgeRequestTest",
          CORE + "ShareGroupDescribeRequestTest",
          CORE + "ShareGroupHeartbeatRequestTest",
          CORE + "StreamsGroupDescribeRequestTest",
          CORE + "StreamsGroupHeartbeatRequestTest",
          CORE + "SyncGroupRequestTest",
          TOOLS + "GroupsCommandTest",
          TOOLS + "consumer.group.DeleteConsumerGroupsTest",
          TOOLS + "consumer.group.DescribeConsumerGroupTest",
          TOOLS + "consumer.group.ListConsumerGroupTest",
          TOOLS + "streams.DeleteStreamsGroupTest",
          TOOLS + "streams.DescribeStreamsGroupTest",
          TOOLS + "streams.ListStreamsGroupTest"),
      "offsets", List.of(
          CORE + "OffsetCommitRequestTest",
          CORE + "OffsetDeleteRequestTest",
          CORE + "OffsetFetchRequestTest",
          TOOLS + "GetOffsetShellTest",
          TOOLS + "consumer.ConsoleConsumerTest",
          TOOLS + "consumer.group.DeleteOffsetsConsumerGroupCommandIntegrationTest",
          TOOLS + "consumer.group.ResetConsumerGroupOffsetTest",
          TOOLS + "streams.DeleteStreamsGroupOffsetTest",
          TOOLS + "streams.ResetStreamsGroupOffsetTest"),
      "admin", List.of(
          SERVER + "CordonedLogDirsIntegrationTest",
          SERVER + "MetadataRequestTest",
          SERVER + "config.DynamicConfigTest",
          SERVER + "quota.ClientQuotasRequestTest",
          TOOLS + "ConnectInternalTopicsTest",
          TOOLS + "DeleteRecordsCommandTest",
          TOOLS + "LeaderElectionCommandTest",
          TOOLS + "LogDirsCommandTest"),
      "produce", List.of(SERVER + "requests.ProduceRequestTest"),
      "security", List.of(
          TOOLS + "AclCommandTest",
          TOOLS + "UserScramCredentialsCommandTest",
          TOOLS + "consumer.group.ConsumerGroupCommandSaslAuthenticationTest"),
      "transactions", List.of(CORE + "TxnOffsetCommitRequestTest", CORE + "WriteTxnMarkersRequestTest"));

  private static final String TIERED = "no tiered storage";
  private static final String WORDS = "compares the text of an error";
  private static final String OLD_VERSION = "wants a metadata.version without the feature";
  private static final String ORDER = "expects a certain order in an answer that has none";
  private static final String ASSIGNOR = "loads an assignor into the broker";
  private static final String STREAMS = CORE + "StreamsGroupHeartbeatRequestTest.test";
  private static final String CONSUMER = CORE + "ConsumerGroupHeartbeatRequestTest.test";
  private static final String SHARE = CORE + "ShareGroupHeartbeatRequestTest.test";
  private static final String MIGRATION = CORE + "ConsumerProtocolMigrationTest.testOnlineMigrationWith";
  /** Classes and tests, by the start of their names, that expect an answer which only nodes with `ottla.like` give. */
  private static final List<String> LIKE_KAFKA = List.of(
      CORE + "ConsumerGroupDescribeRequestTest",
      CORE + "DeleteGroupsRequestTest",
      CORE + "ListGroupsRequestTest",
      CORE + "OffsetCommitRequestTest",
      CORE + "OffsetFetchRequestTest",
      CORE + "ShareFetchAcknowledgeRequestTest",
      CORE + "StreamsGroup",
      CONSUMER + "UpdateConsumerGroupHeartbeatConfigSuccessful",
      MIGRATION,
      CORE + "ConsumerProtocolMigrationTest.testDowngradeMigrationPolicy",
      SERVER + "MetadataRequestTest.testAuto");

  /** Tests of these classes that cannot pass, with the reason. */
  private static final Map<String, String> LEFT_OUT = Map.ofEntries(
      entry(CONSUMER + "ConsumerGroupHeartbeatIsInaccessibleWhenDisabledByStaticConfig", WORDS),
      entry(CONSUMER + "ConsumerGroupHeartbeatIsInaccessibleWhenFeatureFlagNotEnabled", WORDS),
      entry(CONSUMER + "ConsumerGroupHeartbeatRebalance", "expects another member to get the odd partition"),
      entry(CONSUMER + "ConsumerGroupHeartbeatWithRegularExpression", "expects one epoch less before the topics are found"),
      entry(CORE + "ConsumerGroupDescribeRequestTest.testConsumerGroupDescribeWhenFeatureFlagNotEnabled", WORDS),
      entry(CORE + "ConsumerGroupDescribeRequestTest.testConsumerGroupDescribeWithNewGroupCoordinator", ORDER),
      entry(CORE + "ListGroupsRequestTest.testListGroupsWithNewConsumerGroupProtocol", ORDER),
      entry(CORE + "OffsetFetchRequestTest.testMultiGroupsOffsetFetchWithNewConsumerGroupProtocol", ORDER),
      entry(CORE + "OffsetFetchRequestTest.testMultiGroupsOffsetFetchWithOldConsumerGroupProtocol", ORDER),
      entry(CORE + "StreamsGroupDescribeRequestTest.testStreamsGroupDescribeWhenFeatureFlagNotEnabled", WORDS),
      entry(STREAMS + "AlterRackAwareAssignmentTagsGroupConfig", "expects a check of tags, which have no effect in Ottla"),
      entry(STREAMS + "AlterStreamsAssignorNameGroupConfig", WORDS),
      entry(STREAMS + "AlterStreamsAssignorNameGroupConfigWithCustomAssignor", ASSIGNOR),
      entry(STREAMS + "DescribeStreamsAssignorNameGroupConfigFallsBackToAssignorName", ASSIGNOR),
      entry(STREAMS + "DynamicGroupConfig", "changes the settings of warm-up tasks"),
      entry(STREAMS + "FencedMemberCanRejoinWithEpochZero", "expects the epoch of endpoints to begin at 0"),
      entry(STREAMS + "InvalidMemberEpoch", WORDS),
      entry(STREAMS + "StreamsGroupHeartbeatIsInaccessibleWhenDisabledByFeatureConfig", WORDS),
      entry(STREAMS + "StreamsGroupHeartbeatIsInaccessibleWhenDisabledByStaticGroupCoordinatorProtocolConfig", WORDS),
      entry(STREAMS + "StreamsGroupHeartbeatIsInaccessibleWhenOffsetTopicNotExist", WORDS),
      entry(SHARE + "PartitionAssignmentWithChangingTopics", "expects one epoch less after several topics have changed"),
      entry(SHARE + "ShareGroupHeartbeatIsInAccessibleWhenConfigsDisabled", WORDS),
      entry(CORE + "ShareGroupDescribeRequestTest.testShareGroupDescribeIsInAccessibleWhenConfigsDisabled", WORDS),
      entry(MIGRATION + "NonEmptyUserDataInAssignment", WORDS),
      entry(TOOLS + "GetOffsetShellTest.testGetOffsetsByEarliestLocalSpec", TIERED),
      entry(TOOLS + "GetOffsetShellTest.testGetOffsetsByEarliestTieredSpec", TIERED),
      entry(TOOLS + "GetOffsetShellTest.testGetOffsetsByLatestTieredSpec", TIERED),
      entry(
          TOOLS + "consumer.ConsoleConsumerTest.testGroupMetadataMessageFormatter",
          "wants a record of a group before it has members"),
      entry(TOOLS + "streams.DescribeStreamsGroupTest.testDescribeStreamsGroups", "wants a plugin that keeps topologies"),
      entry(
          SERVER + "CordonedLogDirsIntegrationTest.testAlterPartitionWithCordonedLogDirs",
          "does not wait until the controller has heard of it from another broker"),
      entry(SERVER + "CordonedLogDirsIntegrationTest.testFeatureNotEnabled", OLD_VERSION),
      entry(SERVER + "CordonedLogDirsIntegrationTest.testFeatureNotEnabledStaticConfig", OLD_VERSION),
      entry(
          SERVER + "CordonedLogDirsIntegrationTest.testUpdateCordonedDirsViaController",
          "expects controllers to refuse directories that they cannot check"),
      entry(SERVER + "MetadataRequestTest.testAliveBrokersWithNoTopics", "stops the only controller"),
      entry(SERVER + "quota.ClientQuotasRequestTest.testAlterClientQuotasBadIp", WORDS),
      entry(SERVER + "quota.ClientQuotasRequestTest.testAlterClientQuotasInvalidEntityCombination", WORDS),
      entry(SERVER + "quota.ClientQuotasRequestTest.testDescribeClientQuotasInvalidFilterCombination", WORDS),
      entry(
          TOOLS + "consumer.group.ConsumerGroupCommandSaslAuthenticationTest"
              + ".testConsumerGroupServiceWithAuthenticationSuccessWithClassicGroupProtocol",
          "polls for only one second, which is too short on a busy machine"),
      entry(SERVER + "requests.ProduceRequestTest.testCorruptLz4ProduceRequest", "reads a metric in its own process"),
      entry(SERVER + "requests.ProduceRequestTest.testProduceWithTimestampTooNew", WORDS),
      entry(SERVER + "requests.ProduceRequestTest.testProduceWithTimestampTooOld", WORDS));

  private static final ObjectMapper JSON = new ObjectMapper();
  private long start;

  public static void main(String[] names) {
    print(Map.of("client", "Kafka's own tests", "version", AppInfoParser.getVersion()));
    Stream<String> listed = CLASSES.values().stream().flatMap(List::stream)
        .filter(name -> name.startsWith(TOOLS) == Boolean.getBoolean("tools"));
    Stream<String> wanted = names.length > 0 ? Stream.of(names) : listed;
    var request = LauncherDiscoveryRequestBuilder.request()
        .selectors(wanted.map(name -> name.contains("#") ? selectMethod(name) : selectClass(name)).toList())
        .filters((PostDiscoveryFilter) test -> {
          String reason = test.getSource().map(KafkaTests::nameOf).map(LEFT_OUT::get).orElse(null);
          return reason == null ? FilterResult.included("") : FilterResult.excluded(reason);
        })
        .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
        .configurationParameter("junit.jupiter.execution.timeout.default", "4m")
        .build();
    LauncherFactory.create().execute(request, new KafkaTests());
    System.exit(0);
  }

  @Override
  public void executionStarted(TestIdentifier test) {
    if (test.isTest()) start = System.nanoTime();
    // Nodes are configured before their test starts, but after its method has.
    String name = test.getSource().map(KafkaTests::nameOf).orElse("");
    OttlaNode.like = LIKE_KAFKA.stream().anyMatch(name::startsWith) ? "kafka-4.4" : null;
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    boolean hasFailed = result.getStatus() == TestExecutionResult.Status.FAILED;
    if (!test.isTest() && !hasFailed) return;
    String name = test.getSource().map(KafkaTests::nameOf).orElse(test.getDisplayName());
    if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
      System.out.println(name + " left out: " + result.getThrowable().map(Throwable::getMessage).orElse(""));
      return;
    }
    Map<String, Object> line = new TreeMap<>();
    line.put("area", areaOf(name));
    line.put("test", name);
    line.put("passed", !hasFailed);
    line.put("milliseconds", (System.nanoTime() - start) / 1_000_000);
    result.getThrowable().ifPresent(thrown -> line.put("message", traceOf(thrown)));
    print(line);
  }

  /** Returns `package.Class.method`, or null if the source is not a method. */
  private static String nameOf(TestSource source) {
    return source instanceof MethodSource method ? method.getClassName() + "." + method.getMethodName() : null;
  }

  private static String areaOf(String test) {
    for (Map.Entry<String, List<String>> area : CLASSES.entrySet()) {
      if (area.getValue().stream().anyMatch(name -> test.startsWith(name + "."))) return area.getKey();
    }
    return "admin";
  }

  private static String traceOf(Throwable thrown) {
    StringWriter trace = new StringWriter();
    thrown.printStackTrace(new PrintWriter(trace));
    return trace.toString();
  }

  private static void print(Map<String, Object> line) {
    try {
      System.out.println(JSON.writeValueAsString(line));
    } catch (JsonProcessingException error) {
      throw new IllegalStateException(error);
    }
  }
}
