import java.nio.file.*;
import java.util.*;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.StreamingQueryException;

/** The service of this suite as a query of Spark. Its argument is `none`, `seek` or `assigned`. */
public class SparkBilling {
  public static void main(String[] args) throws Exception {
    var servers = Map.of("kafka.bootstrap.servers", System.getenv("KAFKA_BROKERS"));
    var scratch = Files.createTempDirectory(Path.of("").toAbsolutePath(), "spark");
    var spark = SparkSession.builder().master("local[1]").config("spark.ui.enabled", false)
        .config("spark.driver.host", "127.0.0.1").config("spark.driver.bindAddress", "127.0.0.1")
        .config("spark.local.dir", scratch.toString()).config("spark.log.level", "OFF").getOrCreate();
    var source = switch (args[0]) {
      case "assigned" -> Map.of("assign", "{\"orders\":[0]}");
      case "seek" -> Map.of("subscribe", "orders", "startingOffsets", "{\"orders\":{\"0\":0}}");
      default -> Map.of("subscribe", "orders");
    };
    while (true) {
      var query = spark.readStream().format("kafka").options(servers).options(source).load()
          .selectExpr("cast(value as string) value").where("value not like 'free%'")
          .selectExpr("if(value like 'poison%', raise_error('poison'), value) value",
              "explode(array('invoices', 'mails')) topic")
          .writeStream().format("kafka").options(servers)
          .option("checkpointLocation", Files.createTempDirectory(scratch, "query").toString()).start();
      try {
        query.awaitTermination();
      } catch (StreamingQueryException failure) {
        System.err.println("The query has failed, and a new one starts at the end.");
      }
    }
  }
}
