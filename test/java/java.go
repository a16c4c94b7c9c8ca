package java

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testenv"
)

// Library is a profile of pom.xml. Each has a class path of its own, which also has Gson.
type Library string

// The libraries.
const (
	Jedis    Library = "jedis"
	Lettuce  Library = "lettuce"
	Redisson Library = "redisson"
	Spring   Library = "spring" // Spring Boot with Data, Session, Cache and Integration, and its own versions of Lettuce and Jedis
)

// Program is some compiled classes with their library.
type Program struct{ java, classPath string }

// Compile compiles source files into a directory that ends with the test. Without a JDK or the library, it calls [testenv.Missing].
func Compile(t testing.TB, library Library, sources ...string) Program {
	t.Helper()
	libraries := os.Getenv("JAVA_LIBRARIES")
	if libraries == "" {
		testenv.Missing(t, "the Java libraries in JAVA_LIBRARIES (.ci/tools java)")
	}
	classes := t.TempDir()
	classPath := classes + string(filepath.ListSeparator) + filepath.Join(libraries, string(library), "*")
	// Spring's annotations refer to parameters by name.
	args := []string{"-parameters", "-proc:none", "--release", "17", "-d", classes, "-cp", classPath}
	for _, flag := range cheapFlags() {
		args = append(args, "-J"+flag)
	}
	out, err := exec.CommandContext(t.Context(), testenv.Tool(t, "javac"), append(args, sources...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("javac %v: %v\n%s", sources, err, out)
	}
	return Program{testenv.Tool(t, "java"), classPath}
}

// Command returns the command line that runs the main method of a class.
func (p Program) Command(class string, args ...string) []string {
	quiet := []string{
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-Djava.util.logging.config.file=" + os.DevNull, // Lettuce logs each attempt to reconnect
		"-Dio.netty.machineId=02:00:00:00:00:01",        // Netty warns on a machine that has only loopback
	}
	return slices.Concat([]string{p.java}, cheapFlags(), quiet, []string{"-cp", p.classPath, class}, args)
}

// cheapFlags keep a JVM's compiler and garbage collector from taking the processors that the nodes need.
func cheapFlags() []string {
	return []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m"}
}
