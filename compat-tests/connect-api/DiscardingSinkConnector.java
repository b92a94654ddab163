import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;

/** The least that Kafka Connect can run, so that its REST API has a connector to talk about. */
public class DiscardingSinkConnector extends SinkConnector {
  private Map<String, String> given;

  @Override public String version() { return "1"; }
  @Override public void start(Map<String, String> config) { given = config; }
  @Override public void stop() {}
  @Override public Class<? extends Task> taskClass() { return DiscardingTask.class; }
  @Override public List<Map<String, String>> taskConfigs(int most) { return List.of(given); }
  @Override public ConfigDef config() { return new ConfigDef(); }

  public static class DiscardingTask extends SinkTask {
    @Override public String version() { return "1"; }
    @Override public void start(Map<String, String> config) {}
    @Override public void put(Collection<SinkRecord> records) {}
    @Override public void stop() {}
  }
}
