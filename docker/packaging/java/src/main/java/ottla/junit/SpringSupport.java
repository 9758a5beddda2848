package ottla.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * Ties a broker to a Spring application context, which the context cache keeps alive beyond its test class. Spring finds this
 * class through {@code spring.factories}; without Spring it is never loaded.
 */
final class SpringSupport implements ContextCustomizerFactory {
    private static final String BEAN = "ottlaBroker";

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
        EmbeddedOttla settings = TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedOttla.class);
        return settings == null ? null : new Customizer(settings);
    }

    static boolean autowires(ParameterContext parameter, ExtensionContext context) {
        return new SpringExtension().supportsParameter(parameter, context);
    }

    static OttlaBroker broker(ExtensionContext context) {
        return SpringExtension.getApplicationContext(context).getBean(BEAN, OttlaBroker.class);
    }

    /** A part of the context cache's key: a record's equality is that of its annotation. */
    private record Customizer(EmbeddedOttla settings) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            ApplicationContext parent = context.getParent();
            OttlaBroker broker = parent != null && parent.containsBean(BEAN) ? parent.getBean(BEAN, OttlaBroker.class) : start(context);
            Map<String, Object> properties = new HashMap<>();
            properties.put(settings.bootstrapServersProperty(), broker.bootstrapServers());
            properties.put("spring.embedded.kafka.brokers", broker.bootstrapServers());
            if (broker.registryUrl() != null) {
                properties.put("ottla.registry.url", broker.registryUrl());
            }
            context.getEnvironment().getPropertySources().addFirst(new MapPropertySource(BEAN, properties));
        }

        private OttlaBroker start(ConfigurableApplicationContext context) {
            DefaultSingletonBeanRegistry beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
            OttlaBroker broker = OttlaBroker.start(settings);
            beans.registerSingleton(BEAN, broker);
            // Beans are destroyed in reverse order, so the application's clients close before the broker stops.
            beans.registerDisposableBean(BEAN, broker::close);
            return broker;
        }
    }
}
