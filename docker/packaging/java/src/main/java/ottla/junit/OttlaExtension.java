package ottla.junit;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotation;
import static org.junit.platform.commons.support.AnnotationSupport.findRepeatableAnnotations;

import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Resolves {@link OttlaBroker} parameters. Without Spring, a class's broker starts on first use and stops after its last test. */
final class OttlaExtension implements ParameterResolver, AfterAllCallback {
    /** By name, because Spring need not be on the class path. */
    private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        // JUnit rejects a parameter that two extensions claim.
        return parameter.getParameter().getType() == OttlaBroker.class
                && !(usesSpring(context) && SpringSupport.autowires(parameter, context));
    }

    @Override
    public OttlaBroker resolveParameter(ParameterContext parameter, ExtensionContext context) {
        if (usesSpring(context)) {
            return SpringSupport.broker(context);
        }
        ExtensionContext owner = classes(context)
                .filter(each -> findAnnotation(each.getRequiredTestClass(), EmbeddedOttla.class).isPresent())
                .findFirst()
                .orElseThrow();
        EmbeddedOttla settings = findAnnotation(owner.getRequiredTestClass(), EmbeddedOttla.class).orElseThrow();
        return store(owner).getOrComputeIfAbsent(OttlaBroker.class, key -> OttlaBroker.start(settings), OttlaBroker.class);
    }

    /** Closes the broker, which the store itself does only from JUnit 5.13 on. */
    @Override
    public void afterAll(ExtensionContext context) {
        OttlaBroker broker = store(context).remove(OttlaBroker.class, OttlaBroker.class);
        if (broker != null) {
            broker.close();
        }
    }

    /** Returns a store that does not inherit the broker of an enclosing class. */
    private static Store store(ExtensionContext context) {
        return context.getStore(Namespace.create(OttlaExtension.class, context.getUniqueId()));
    }

    private static boolean usesSpring(ExtensionContext context) {
        return classes(context)
                .flatMap(each -> findRepeatableAnnotations(each.getRequiredTestClass(), ExtendWith.class).stream())
                .flatMap(extendWith -> Arrays.stream(extendWith.value()))
                .anyMatch(extension -> extension.getName().equals(SPRING_EXTENSION));
    }

    /** Returns the contexts of the test class and of the classes that enclose it, innermost first. */
    private static Stream<ExtensionContext> classes(ExtensionContext context) {
        return Stream.iterate(context, Objects::nonNull, each -> each.getParent().orElse(null))
                .filter(each -> each.getTestClass().isPresent() && each.getTestMethod().isEmpty());
    }
}
