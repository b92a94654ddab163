import com.sun.tools.attach.VirtualMachine;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/**
 * java RequestCounts.java PID...
 *
 * Prints a line "NAME COUNT" for each version of each request that these Kafka brokers have served.
 */
public class RequestCounts {
  static final String REQUESTS = "kafka.network:type=RequestMetrics,name=RequestsPerSec,*";

  public static void main(String[] pids) throws Exception {
    for (String pid : pids) {
      var address = new JMXServiceURL(VirtualMachine.attach(pid).startLocalManagementAgent());
      try (var connector = JMXConnectorFactory.connect(address)) {
        MBeanServerConnection beans = connector.getMBeanServerConnection();
        for (ObjectName name : beans.queryNames(new ObjectName(REQUESTS), null)) {
          System.out.println(name.getKeyProperty("request") + " " + beans.getAttribute(name, "Count"));
        }
      }
    }
  }
}
