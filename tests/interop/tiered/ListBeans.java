import com.sun.tools.attach.VirtualMachine;
import javax.management.MBeanAttributeInfo;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** Prints the name, attribute and value of each numeric attribute of Kafka's MBeans in the JVM with the given PID. */
public class ListBeans {
    public static void main(String[] arguments) throws Exception {
        String address = VirtualMachine.attach(arguments[0]).startLocalManagementAgent();
        try (JMXConnector connector = JMXConnectorFactory.connect(new JMXServiceURL(address))) {
            MBeanServerConnection server = connector.getMBeanServerConnection();
            for (ObjectName name : server.queryNames(new ObjectName("kafka*:*"), null)) {
                if (!name.toString().matches(arguments[1]))
                    continue;
                for (MBeanAttributeInfo attribute : server.getMBeanInfo(name).getAttributes())
                    if (server.getAttribute(name, attribute.getName()) instanceof Number value)
                        System.out.println(name + "\t" + attribute.getName() + "\t" + value);
            }
        }
    }
}
