//go:build blackbox

package workers

import (
	"cmp"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/java"
)

// application describes a job queue. Its commands are words with blanks between, and run in a copy of testdata.
type application struct {
	name             string
	probe            string // a command that fails unless the library is installed; "" for a library of package.json
	producer, worker string
	// keys hold the jobs that wait or run, the busiest first. Their primaries are killed, and all keys are empty once all jobs are done.
	keys []string
	// routine is a pattern for the lines of the logs that are no errors; "" if every line is an error.
	routine string
	// reconnects says that the library survives the death of its own node, and recovers the jobs whose replies were lost.
	reconnects bool
	// java is the library of an application in testdata/java, whose commands begin with the name of its class.
	java java.Library
}

func applications() []application {
	python := cmp.Or(os.Getenv("REDIS_PYTHON"), "python3") + " "
	return []application{{
		name:     "Sidekiq",
		probe:    "sidekiq --version",
		producer: "ruby sidekiq_jobs.rb",
		worker:   "sidekiq -r ./sidekiq_jobs.rb -q q0 -q q1 -q q2",
		keys:     []string{"queue:q0", "queue:q1", "queue:q2"},
		routine:  ` INFO: `,
	}, {
		name:     "Celery",
		probe:    python + "-m celery --version",
		producer: python + "celery_jobs.py",
		worker:   python + "-m celery --quiet -A celery_jobs worker -Q q0,q1,q2 -c 2",
		keys:     []string{"q0", "unacked", "q1", "unacked_index", "q2"},
		routine:  `superuser|absolutely not recommended|--uid option|^User information|SecurityWarning|_warn_or_raise_security_error`,
	}, {
		name:     "RQ",
		probe:    python + "-m rq.cli --version",
		producer: python + "rq_jobs.py",
		worker:   python + "-m rq.cli worker --quiet --url $REDIS_URL q0 q1 q2",
		keys:     []string{"rq:queue:q0", "rq:wip:q0", "rq:queue:q1", "rq:wip:q1", "rq:queue:q2", "rq:wip:q2"},
	}, {
		name:       "BullMQ",
		producer:   "node bullmq_jobs.js producer",
		worker:     "node bullmq_jobs.js worker",
		keys:       []string{"bull:notes:wait", "bull:notes:active", "bull:notes:delayed", "bull:notes:prioritized", "bull:parts:wait", "bull:parts:active"},
		reconnects: true,
	}, {
		name:       "Bull",
		producer:   "node bull_jobs.js producer",
		worker:     "node bull_jobs.js worker",
		keys:       []string{"bull:notes:wait", "bull:notes:active", "bull:notes:delayed", "bull:notes:priority"},
		reconnects: true,
	}, {
		name:     "bee-queue",
		producer: "node bee_jobs.js producer",
		worker:   "node bee_jobs.js worker",
		keys:     []string{"bq:notes:waiting", "bq:notes:active"},
	}, {
		name:     "Laravel",
		probe:    "php laravel_jobs.php --version",
		producer: "php laravel_jobs.php produce",
		worker:   "php laravel_jobs.php queue:work",
		keys:     []string{"queues:default", "queues:default:reserved", "queues:default:delayed"},
		routine:  `\] Process(ing|ed): `,
	}, {
		name:     "Redisson",
		java:     java.Redisson,
		producer: "RedissonJobs producer",
		worker:   "RedissonJobs worker",
		keys:     []string{redissonQueue, redissonQueue + ":tasks"},
	}, {
		name:     "Spring-Lettuce",
		java:     java.Spring,
		producer: "SpringJobs producer lettuce",
		worker:   "SpringJobs worker lettuce",
		keys:     []string{"notes"},
	}, {
		name:     "Spring-Jedis",
		java:     java.Spring,
		producer: "SpringJobs producer jedis",
		worker:   "SpringJobs worker jedis",
		keys:     []string{"notes"},
	}}
}

const redissonQueue = "{notes:org.redisson.executor.RemoteExecutorService}"

// compiled returns a Java application with commands that run its class.
func compiled(t *testing.T, a application) application {
	class, _, _ := strings.Cut(a.worker, " ")
	program := java.Compile(t, a.java, "testdata/java/Jobs.java", "testdata/java/"+class+".java")
	a.producer = strings.Join(program.Command("workers."+a.producer), " ")
	a.worker = strings.Join(program.Command("workers."+a.worker), " ")
	return a
}

// install returns a copy of testdata in which the application can run. A probe must succeed there, and a library of package.json is installed there.
func install(t *testing.T, probe string) (dir string) {
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	run := func(argv ...string) ([]byte, error) {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Dir = dir
		return cmd.CombinedOutput()
	}
	if probe == "" {
		harness.Tool(t, "node")
		if out, err := run(harness.Tool(t, "npm"), "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts"); err != nil {
			t.Fatalf("npm ci: %v\n%s", err, out)
		}
	} else if out, err := run(strings.Fields(probe)...); err != nil {
		t.Logf("%s: %v\n%s", probe, err, out)
		harness.Missing(t, t.Name())
	}
	return dir
}
