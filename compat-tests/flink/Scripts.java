import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ArrayNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;
import org.apache.flink.table.api.internal.TableResultImpl;

/**
 * Runs scripts of Flink SQL on one cluster in this JVM, which listens only on loopback.
 *
 * <p>A line of input is {"id", "script"} or {"id", "cancel": true}. When the jobs of a script have
 * ended, it prints {"id", "rows"} with the rows of its queries as text, or {"id", "error"}.
 */
public class Scripts {
  private static final String LOOPBACK = "127.0.0.1";
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);
  /** What can hide a semicolon, and the semicolon. */
  private static final Pattern PARTS =
      Pattern.compile("'[^']*'|`[^`]*`|--[^\\n]*|/\\*.*?\\*/|;", Pattern.DOTALL);
  private static final Map<Integer, List<JobClient>> JOBS = new ConcurrentHashMap<>();

  public static void main(String[] arguments) throws Exception {
    Configuration client = start(Integer.parseInt(arguments[0]));
    OUT.println("{\"id\":0,\"rows\":[]}");
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      JsonNode request = JSON.readTree(line);
      int id = request.get("id").asInt();
      if (request.has("cancel")) JOBS.getOrDefault(id, List.of()).forEach(JobClient::cancel);
      else new Thread(() -> OUT.println(run(id, request.get("script").asText(), client))).start();
    }
    Runtime.getRuntime().halt(0);
  }

  /** Returns the settings with which a client reaches the cluster. */
  private static Configuration start(int slots) throws Exception {
    Configuration settings = new Configuration();
    for (String key : List.of("jobmanager.bind-host", "jobmanager.rpc.address", "rest.address",
        "rest.bind-address", "taskmanager.bind-host", "taskmanager.host")) {
      settings.setString(key, LOOPBACK);
    }
    settings.setString("rest.bind-port", "0");
    settings.setString("taskmanager.memory.managed.size", 32 * slots + "m");
    settings.setString("heartbeat.timeout", "10 min");
    settings.setString("pekko.ask.timeout", "2 min");
    MiniCluster cluster = new MiniCluster(new MiniClusterConfiguration.Builder()
        .setConfiguration(settings)
        .setCommonBindAddress(LOOPBACK)
        .setNumSlotsPerTaskManager(slots)
        .build());
    cluster.start();
    return Configuration.fromMap(Map.of(
        "execution.target", "remote",
        "rest.address", LOOPBACK,
        "rest.port", String.valueOf(cluster.getRestAddress().get().getPort()),
        "parallelism.default", "1",
        "restart-strategy.type", "none"));
  }

  private static ObjectNode run(int id, String script, Configuration client) {
    ObjectNode answer = JSON.createObjectNode().put("id", id);
    List<JobClient> jobs = new CopyOnWriteArrayList<>();
    JOBS.put(id, jobs);
    try {
      TableEnvironment tables = TableEnvironment.create(
          EnvironmentSettings.newInstance().withConfiguration(client.clone()).build());
      ArrayNode rows = JSON.createArrayNode();
      List<TableResult> results = new ArrayList<>();
      for (String statement : statementsOf(script)) {
        TableResult result = execute(tables, statement);
        result.getJobClient().ifPresent(jobs::add);
        results.add(result);
      }
      for (TableResult result : results) {
        if (result.getJobClient().isEmpty()) continue;
        result.collect().forEachRemaining(row -> rows.add(row.toString()));
      }
      answer.set("rows", rows);
    } catch (Throwable failure) {
      jobs.forEach(JobClient::cancel);
      List<String> causes = new ArrayList<>();
      for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
        causes.add(cause.toString());
      }
      answer.put("error", String.join("\n", causes));
    }
    JOBS.remove(id);
    return answer;
  }

  /** The planner's caches are not made for several threads. */
  private static synchronized TableResult execute(TableEnvironment tables, String statement) {
    Matcher set = Pattern.compile("(?is)(?:\\s|--[^\\n]*)*SET\\s+'(.*?)'\\s*=\\s*'(.*)'\\s*")
        .matcher(statement);
    if (!set.matches()) return tables.executeSql(statement);
    // SET belongs to Flink's SQL client, which does the same.
    tables.getConfig().set(set.group(1), set.group(2));
    return TableResultImpl.TABLE_RESULT_OK;
  }

  /** As in Flink's SQL client, only what ends with a semicolon is run. */
  private static List<String> statementsOf(String script) {
    List<String> statements = new ArrayList<>();
    int start = 0;
    for (Matcher part = PARTS.matcher(script); part.find(); ) {
      if (!part.group().equals(";")) continue;
      statements.add(script.substring(start, part.start()));
      start = part.end();
    }
    return statements;
  }
}
