package fixture;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.bytecode.AccessFlag;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;

/**
 * Writes copies of Kafka's fixture classes with some methods replaced: {@code Patch OUTPUT FILE...}.
 *
 * <p>A line of a file is {@code CLASS METHOD [BODY]} and applies to all overloads. Without a body, the method does nothing.
 * {@code CLASS <init>:METHOD BODY} replaces the constructors' calls of that method instead.
 */
public final class Patch {
    private Patch() {
    }

    public static void main(String[] arguments) throws Exception {
        Set<CtClass> changed = new HashSet<>();
        for (String file : Arrays.copyOfRange(arguments, 1, arguments.length)) {
            for (String line : Files.readAllLines(Path.of(file))) {
                if (line.isBlank() || line.startsWith("#")) {
                    continue;
                }
                String[] parts = line.split(" +", 3);
                CtClass type = ClassPool.getDefault().get(parts[0]);
                replace(type, parts[1], parts.length == 3 ? "{" + parts[2] + "}" : null);
                changed.add(type);
            }
        }
        for (CtClass type : changed) {
            type.writeFile(arguments[0]);
        }
    }

    private static void replace(CtClass type, String name, String body) throws Exception {
        if (name.startsWith("<init>:")) {
            type.getConstructors()[0].instrument(new ExprEditor() {
                @Override
                public void edit(MethodCall call) throws javassist.CannotCompileException {
                    if (name.equals("<init>:" + call.getMethodName())) {
                        call.replace(body);
                    }
                }
            });
            return;
        }
        List<CtMethod> methods = Arrays.stream(type.getDeclaredMethods(name))
            .filter(method -> (method.getModifiers() & AccessFlag.BRIDGE) == 0).toList();
        if (methods.isEmpty()) {
            throw new IllegalArgumentException(type.getName() + " has no method " + name);
        }
        for (CtMethod method : methods) {
            method.setBody(body);
        }
    }
}
