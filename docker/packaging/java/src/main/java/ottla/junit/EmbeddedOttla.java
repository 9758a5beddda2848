package ottla.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives a test class, and its nested classes, a real Kafka-compatible broker. Test methods, lifecycle methods and constructors
 * can take it as an {@link OttlaBroker} parameter.
 *
 * <p>Without Spring, each annotated class has a broker of its own.
 *
 * <p>With Spring, the broker is a bean of the application context. Test classes with equal annotations share a cached context and
 * its broker, and {@code @DirtiesContext} replaces both. The context's environment has the broker's address in
 * {@link #bootstrapServersProperty()} and {@code spring.embedded.kafka.brokers}, and the URL of the schema registry in
 * {@code ottla.registry.url}. No system property is set, so classes can run in parallel.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@ExtendWith(OttlaExtension.class)
public @interface EmbeddedOttla {
    /**
     * Returns the topics that exist before the first test.
     *
     * @return names, each optionally with its own number of partitions, as in {@code "orders:3"}
     */
    String[] topics() default {};

    /**
     * Returns the default number of partitions, also for topics that are created automatically.
     *
     * @return the broker's {@code num.partitions}
     */
    int partitions() default 2;

    /**
     * Returns further broker settings.
     *
     * @return pairs such as {@code "auto.create.topics.enable=false"}
     */
    String[] brokerProperties() default {};

    /**
     * Returns the Spring property that receives the broker's address.
     *
     * @return the name of the property
     */
    String bootstrapServersProperty() default "spring.kafka.bootstrap-servers";
}
