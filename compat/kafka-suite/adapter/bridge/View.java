package bridge;

import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.Map;
import org.mockito.MockMakers;
import org.mockito.Mockito;

/** Builds an object of one of Kafka's classes that has only the given methods. The others throw NeedsInternals. */
public final class View<T> {
    public interface Method {
        Object call(Object[] args) throws Exception;
    }

    private final Class<T> type;
    private final Map<String, Method> methods = new HashMap<>();

    public View(Class<T> type) {
        this.type = type;
        with("toString", args -> type.getSimpleName());
    }

    public View<T> with(String name, Method method) {
        methods.put(name, method);
        return this;
    }

    public T get() {
        // Only the slower maker can replace the methods of a final class.
        var maker = Modifier.isFinal(type.getModifiers()) ? MockMakers.INLINE : MockMakers.SUBCLASS;
        return Mockito.mock(type, Mockito.withSettings().mockMaker(maker).stubOnly().defaultAnswer(call -> {
            var name = call.getMethod().getName();
            // Scala has a method for the default value of each parameter.
            if (name.contains("$default$")) return call.callRealMethod();
            if (!methods.containsKey(name)) throw new NeedsInternals(type.getSimpleName() + "." + name);
            return methods.get(name).call(call.getArguments());
        }));
    }
}
