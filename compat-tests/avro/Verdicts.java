import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.HexFormat;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.util.RandomData;

/** Reads a JSON list of pairs of schemas, and prints a list of what Avro says about each. */
public class Verdicts {
  public static void main(String[] arguments) throws IOException {
    ObjectMapper json = new ObjectMapper();
    ArrayNode verdicts = json.createArrayNode();
    for (JsonNode pair : json.readTree(System.in)) {
      ObjectNode verdict = verdicts.addObject();
      Schema one = parse(pair.get(0).asText(), verdict, "first");
      Schema other = parse(pair.get(1).asText(), verdict, "second");
      if (one != null) addData(one, verdict, verdicts.size());
      if (one == null || other == null) continue;
      verdict.putArray("reads").add(reads(one, other)).add(reads(other, one));
    }
    json.writeValue(System.out, verdicts);
  }

  /** With the settings that Confluent's registry has for a new schema. */
  static Schema parse(String text, ObjectNode verdict, String key) {
    try {
      Schema schema = new Schema.Parser(NameValidator.STRICT_VALIDATOR).parse(text);
      verdict.putObject(key).put("text", schema.toString());
      return schema;
    } catch (RuntimeException | StackOverflowError error) {
      verdict.putObject(key).put("error", error.toString());
      return null;
    }
  }

  /** Of the schemas as they are stored: a repeated definition loses its own aliases. */
  static boolean reads(Schema given, Schema writer) {
    try {
      Schema reader = new Schema.Parser().parse(given.toString());
      return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer)
          .getResult().getIncompatibilities().isEmpty();
    } catch (RuntimeException error) {
      return false;
    }
  }

  /** A random value, in the binary and in the JSON encoding. */
  static void addData(Schema schema, ObjectNode verdict, long seed) throws IOException {
    ByteArrayOutputStream binary = new ByteArrayOutputStream();
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    try {
      Object value = new RandomData(schema, 1, seed).iterator().next();
      EncoderFactory factory = EncoderFactory.get();
      Encoder[] encoders = {factory.binaryEncoder(binary, null), factory.jsonEncoder(schema, text)};
      for (Encoder encoder : encoders) {
        new GenericDatumWriter<Object>(schema).write(value, encoder);
        encoder.flush();
      }
    } catch (RuntimeException | StackOverflowError noValue) {
      // An empty union has no value, and a record that must contain itself has no finite one.
      return;
    }
    verdict.putObject("data")
        .put("hex", HexFormat.of().formatHex(binary.toByteArray()))
        .put("json", text.toString("UTF-8"));
  }
}
