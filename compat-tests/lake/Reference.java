import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.Converter;
import org.apache.kafka.connect.storage.SimpleHeaderConverter;
import org.apache.kafka.connect.transforms.Transformation;

/** Passes each line's record through a transform and a converter of Java, and prints the result. */
public class Reference {
  static final ObjectMapper JSON = new ObjectMapper();

  public static void main(String[] arguments) throws Exception {
    JsonConverter reader = new JsonConverter();
    reader.configure(Map.of("replace.null.with.default", "false"), false);
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      JsonNode given = JSON.readTree(line);
      SchemaAndValue key = reader.toConnectData("t", given.get("key").binaryValue());
      SchemaAndValue value = reader.toConnectData("t", given.get("value").binaryValue());
      String topic = given.get("topic").asText();
      SourceRecord record =
          new SourceRecord(
              null, null, topic, null, key.schema(), key.value(), value.schema(), value.value());
      System.out.write(JSON.writeValueAsBytes(resultOf(given, record)));
      System.out.println();
    }
  }

  @SuppressWarnings("unchecked")
  static Map<String, Object> resultOf(JsonNode given, SourceRecord record) throws Exception {
    if (given.has("transform")) {
      Transformation<SourceRecord> transform =
          (Transformation<SourceRecord>) instanceOf(given.get("transform"));
      transform.configure(configOf(given.get("transform")));
      record = transform.apply(record);
      if (record == null) return null;
    }
    Converter converter = (Converter) instanceOf(given.get("converter"));
    converter.configure(configOf(given.get("converter")), false);
    SimpleHeaderConverter simple = new SimpleHeaderConverter();
    List<String> headers = new ArrayList<>();
    for (Header header : record.headers()) {
      byte[] bytes = simple.fromConnectHeader("t", header.key(), header.schema(), header.value());
      headers.add(header.key() + "=" + textOf(bytes));
    }
    Map<String, Object> result = new LinkedHashMap<>();
    result.put("topic", record.topic());
    result.put("partition", record.kafkaPartition());
    result.put("timestamp", record.timestamp());
    result.put("key", textOf(converter.fromConnectData("t", record.keySchema(), record.key())));
    result.put(
        "value", textOf(converter.fromConnectData("t", record.valueSchema(), record.value())));
    result.put("headers", headers);
    result.put(
        "keyAsHeader", textOf(simple.fromConnectHeader("t", "", record.keySchema(), record.key())));
    return result;
  }

  static Object instanceOf(JsonNode plugin) throws Exception {
    return Class.forName(plugin.get("className").asText()).getConstructor().newInstance();
  }

  static Map<String, String> configOf(JsonNode plugin) {
    return JSON.convertValue(plugin.get("config"), new TypeReference<HashMap<String, String>>() {});
  }

  static String textOf(byte[] bytes) {
    return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
  }
}
