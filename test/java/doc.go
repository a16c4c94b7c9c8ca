// Package java compiles the Java programs of system tests against real client libraries. It needs no network.
//
//	program := java.Compile(t, java.Jedis, "testdata/java/Example.java")
//	argv := program.Command("Example", node.Forward)
//	out, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).Output()
//
// pom.xml pins the versions. ".ci/tools java" installs a JDK, and the libraries in the directory that JAVA_LIBRARIES names.
// The programs must compile with Java 17.
package java
