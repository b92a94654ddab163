import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.function.UnaryOperator;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/**
 * Prints Kafka's transforms and predicates with their keys. Then passes each line's record through
 * the transforms of its config, and prints the result.
 */
@SuppressWarnings("unchecked")
public class Chain {
  static final ObjectMapper JSON = new ObjectMapper();
  static final JsonConverter CONVERTER = new JsonConverter();
  static final String KAFKA = "org.apache.kafka.connect.transforms.";

  public static void main(String[] arguments) throws Exception {
    CONVERTER.configure(Map.of("replace.null.with.default", "false"), false);
    Map<String, Object> keys = new HashMap<>();
    ServiceLoader.load(Transformation.class).stream()
        .filter(each -> each.type().getName().startsWith(KAFKA))
        .forEach(each -> keys.put(each.type().getName(), each.get().config().names()));
    ServiceLoader.load(Predicate.class).stream()
        .filter(each -> each.type().getName().startsWith(KAFKA))
        .forEach(each -> keys.put(each.type().getName(), each.get().config().names()));
    print(keys);
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) print(resultOf(JSON.readTree(line)));
  }

  static Object resultOf(JsonNode given) throws Exception {
    SinkRecord record = recordOf(given);
    JsonNode config = given.get("config");
    List<UnaryOperator<SinkRecord>> steps = new ArrayList<>();
    try {
      for (String alias : config.get("transforms").asText().split(",")) {
        steps.add(stepOf(config, "transforms." + alias + "."));
      }
    } catch (RuntimeException error) {
      return Map.of("outcome", "bad config", "reason", error.toString());
    }
    try {
      for (UnaryOperator<SinkRecord> step : steps) {
        record = step.apply(record);
        if (record == null) return Map.of("outcome", "dropped");
      }
      List<List<String>> headers = new ArrayList<>();
      for (Header header : record.headers()) {
        headers.add(List.of(header.key(), textOf(header.schema(), header.value())));
      }
      return Map.of(
          "outcome", "record",
          "place", List.of(record.topic(), record.kafkaPartition(), record.timestamp()),
          "key", textOf(record.keySchema(), record.key()),
          "value", textOf(record.valueSchema(), record.value()),
          "headers", headers);
    } catch (RuntimeException error) {
      return Map.of("outcome", "bad record", "reason", error.toString());
    }
  }

  static UnaryOperator<SinkRecord> stepOf(JsonNode config, String prefix) throws Exception {
    var transform = (Transformation<SinkRecord>) pluginOf(config, prefix);
    if (!config.has(prefix + "predicate")) return transform::apply;
    String alias = config.get(prefix + "predicate").asText();
    var predicate = (Predicate<SinkRecord>) pluginOf(config, "predicates." + alias + ".");
    boolean isNegated = config.path(prefix + "negate").asBoolean();
    return record -> predicate.test(record) != isNegated ? transform.apply(record) : record;
  }

  static Configurable pluginOf(JsonNode config, String prefix) throws Exception {
    Map<String, String> own = new HashMap<>();
    for (var entry : config.properties()) {
      if (!entry.getKey().startsWith(prefix)) continue;
      own.put(entry.getKey().substring(prefix.length()), entry.getValue().asText());
    }
    String type = own.get("type");
    String name = type.contains(".") ? type : KAFKA + type;
    Configurable plugin = (Configurable) Class.forName(name).getConstructor().newInstance();
    plugin.configure(own);
    return plugin;
  }

  static SinkRecord recordOf(JsonNode given) {
    SchemaAndValue key = dataOf(given.get("key"));
    SchemaAndValue value = dataOf(given.get("value"));
    JsonNode place = given.get("place");
    SinkRecord record =
        new SinkRecord(
            place.get(0).asText(), place.get(1).asInt(),
            key.schema(), key.value(), value.schema(), value.value(),
            given.get("offset").asLong(), place.get(2).asLong(), TimestampType.CREATE_TIME);
    for (JsonNode header : given.get("headers")) {
      record.headers().add(header.get(0).asText(), dataOf(header.get(1)));
    }
    return record;
  }

  static SchemaAndValue dataOf(JsonNode text) {
    if (text.asText().equals("null")) return SchemaAndValue.NULL;
    return CONVERTER.toConnectData("t", text.asText().getBytes(StandardCharsets.UTF_8));
  }

  static String textOf(Schema schema, Object value) {
    byte[] bytes = CONVERTER.fromConnectData("t", schema, value);
    return bytes == null ? "null" : new String(bytes, StandardCharsets.UTF_8);
  }

  static void print(Object result) throws Exception {
    System.out.write(JSON.writeValueAsBytes(result));
    System.out.println();
  }
}
