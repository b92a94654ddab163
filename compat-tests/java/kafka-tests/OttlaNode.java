package org.apache.kafka.common.test.junit;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.test.JaasUtils;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.utils.Utils;

/** A node of Ottla in its own process. The system property `ottla.main` contains the path of the program. */
final class OttlaNode {
  static final String CLUSTER_ID = "T3R0bGFDb21wYXRDbHVzdA";
  private static final long START_MS = 120_000;
  /** More ports than the nodes of any test have. */
  private static final int MAX_CLAIMS = 100;
  private static final Queue<ServerSocket> CLAIMS = new ArrayDeque<>();

  /** The release that new nodes are to be like, or null. */
  static String like;

  final int id;
  final int port;
  final int controllerPort;
  final Map<String, String> properties = new HashMap<>();
  private final boolean isController;
  private final Path folder;
  private Process process;

  private OttlaNode(int id, boolean isController) {
    this.id = id;
    this.isController = isController;
    port = freePort();
    controllerPort = freePort();
    folder = Path.of(System.getProperty("java.io.tmpdir"), "ottla-" + port);
  }

  /** Returns one node per broker, numbered from 0. The first ones are also controllers. */
  static Map<Integer, OttlaNode> allOf(ClusterConfig config) {
    Map<Integer, OttlaNode> nodes = new TreeMap<>();
    for (int id = 0; id < config.numBrokers(); id++) {
      nodes.put(id, new OttlaNode(id, id < Math.max(1, config.numControllers())));
    }
    String voters = nodes.values().stream()
        .filter(OttlaNode::isController)
        .map(node -> node.id + "@" + node.controllerAddress())
        .collect(Collectors.joining(","));
    nodes.values().forEach(node -> node.configure(config, voters));
    return nodes;
  }

  private void configure(ClusterConfig config, String voters) {
    String forClients = config.brokerListenerName().value();
    String forControllers = config.controllerListenerName().value();
    String own = forClients + "://" + address();
    properties.put("ottla.cluster.id", CLUSTER_ID);
    properties.put("ottla.flush.policy", "os");
    properties.put("ottla.internal.topics.create.enable", "true");
    if (like != null) {
      properties.put("ottla.like", like);
      // With an interval, tests expect their next heartbeat to fall within it, which fails on a busy machine.
      properties.put("group.consumer.assignment.interval.ms", "0");
    }
    properties.put("node.id", String.valueOf(id));
    properties.put("process.roles", isController ? "broker,controller" : "broker");
    properties.put("controller.quorum.voters", voters);
    properties.put("controller.listener.names", forControllers);
    properties.put("inter.broker.listener.name", forClients);
    properties.put("advertised.listeners", own);
    properties.put("listeners", isController ? own + "," + forControllers + "://" + controllerAddress() : own);
    properties.put(
        "listener.security.protocol.map",
        forClients + ":" + config.brokerSecurityProtocol() + "," + forControllers + ":"
            + config.controllerSecurityProtocol());
    properties.put("log.dirs", IntStream.range(0, config.numDisksPerBroker())
        .mapToObj(disk -> folder.resolve("data-" + disk).toString())
        .collect(Collectors.joining(",")));
    if (config.brokerSecurityProtocol() == SecurityProtocol.SASL_PLAINTEXT) letUsersIn(forClients, forControllers);
    properties.putAll(config.serverProperties());
    properties.putAll(config.perServerOverrideProperties().getOrDefault(id, Map.of()));
  }

  private void letUsersIn(String... listeners) {
    Map<String, String> users = Map.of(
        JaasUtils.KAFKA_PLAIN_ADMIN, JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD,
        JaasUtils.KAFKA_PLAIN_USER1, JaasUtils.KAFKA_PLAIN_USER1_PASSWORD);
    String module = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\""
        + JaasUtils.KAFKA_PLAIN_ADMIN + "\" password=\"" + JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD + "\"";
    for (Map.Entry<String, String> user : users.entrySet()) {
      module += " user_" + user.getKey() + "=\"" + user.getValue() + "\"";
    }
    for (String listener : listeners) {
      properties.put("listener.name." + listener.toLowerCase(Locale.ROOT) + ".plain.sasl.jaas.config", module + ";");
    }
    properties.put("sasl.enabled.mechanisms", "PLAIN");
    properties.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
    properties.put("sasl.mechanism.controller.protocol", "PLAIN");
    properties.put("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    properties.put("super.users", "User:" + JaasUtils.KAFKA_PLAIN_ADMIN);
  }

  boolean isController() {
    return isController;
  }

  String address() {
    return "localhost:" + port;
  }

  String controllerAddress() {
    return "localhost:" + controllerPort;
  }

  boolean isRunning() {
    return process != null && process.isAlive();
  }

  void change(Map<String, Object> changed) {
    changed.forEach((key, value) -> properties.put(key, String.valueOf(value)));
  }

  void start() {
    // Removes the nodes if the tests are ended early.
    if (process == null) Runtime.getRuntime().addShutdownHook(new Thread(this::remove));
    try {
      Files.createDirectories(folder);
      Files.deleteIfExists(readyFile());
      Path file = folder.resolve("server.properties");
      Properties all = new Properties();
      all.putAll(properties);
      try (var writer = Files.newBufferedWriter(file)) {
        all.store(writer, null);
      }
      List<String> command = new ArrayList<>(List.of("node", System.getProperty("ottla.main"), "serve"));
      command.addAll(List.of("--config", file.toString(), "--ready-file", readyFile().toString()));
      process = new ProcessBuilder(command)
          .redirectErrorStream(true)
          .redirectOutput(ProcessBuilder.Redirect.appendTo(log()))
          .start();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  void awaitReady() {
    long end = System.currentTimeMillis() + START_MS;
    while (!Files.exists(readyFile())) {
      if (!process.isAlive() || System.currentTimeMillis() > end) {
        throw new IllegalStateException("node " + id + " does not start:\n" + lastWords());
      }
      Utils.sleep(20);
    }
  }

  /** Shuts the node down with SIGTERM. */
  void stop() {
    if (process == null) return;
    process.destroy();
    try {
      if (!process.waitFor(30, TimeUnit.SECONDS)) process.destroyForcibly().waitFor();
    } catch (InterruptedException error) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }

  void remove() {
    if (process != null) process.destroyForcibly();
    stop();
    try {
      Utils.delete(folder.toFile());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  private Path readyFile() {
    return folder.resolve("ready");
  }

  private File log() {
    return folder.resolve("log").toFile();
  }

  private String lastWords() {
    try {
      return Files.readString(log().toPath());
    } catch (IOException error) {
      return error.toString();
    }
  }

  /**
   * Reserves a port as servers/readiness.ts does, by listening on the next one. The system gives no port of that range to a
   * connection before the node listens on it.
   */
  private static int freePort() {
    InetAddress loopback = InetAddress.getLoopbackAddress();
    while (true) {
      int port = 2 * ThreadLocalRandom.current().nextInt(10_000, 14_500);
      try {
        CLAIMS.add(new ServerSocket(port + 1, 1, loopback));
        if (CLAIMS.size() > MAX_CLAIMS) CLAIMS.remove().close();
        new ServerSocket(port, 1, loopback).close();
        return port;
      } catch (BindException taken) {
        continue;
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }
}
