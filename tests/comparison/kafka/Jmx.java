import com.sun.tools.attach.VirtualMachine;
import javax.management.Attribute;
import javax.management.MBeanAttributeInfo;
import javax.management.MBeanServerConnection;
import javax.management.ObjectName;
import javax.management.remote.JMXConnector;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;
import java.util.Arrays;

/** Prints each attribute of Apache Kafka's beans in the JVM with the given process id: bean, attribute and value, separated by tabs. */
public class Jmx {
    public static void main(String[] arguments) throws Exception {
        VirtualMachine kafka = VirtualMachine.attach(arguments[0]);
        JMXServiceURL address = new JMXServiceURL(kafka.startLocalManagementAgent());
        kafka.detach();
        StringBuilder lines = new StringBuilder();
        try (JMXConnector connector = JMXConnectorFactory.connect(address)) {
            MBeanServerConnection beans = connector.getMBeanServerConnection();
            for (ObjectName bean : beans.queryNames(new ObjectName("kafka.*:*"), null)) {
                try {
                    MBeanAttributeInfo[] infos = beans.getMBeanInfo(bean).getAttributes();
                    String[] names = Arrays.stream(infos).map(MBeanAttributeInfo::getName).toArray(String[]::new);
                    for (Attribute attribute : beans.getAttributes(bean, names).asList()) {
                        lines.append(bean + "\t" + attribute.getName() + "\t" + attribute.getValue() + "\n");
                    }
                } catch (javax.management.InstanceNotFoundException removed) {
                    // Its connection has closed meanwhile.
                }
            }
        }
        System.out.print(lines);
    }
}
