package whole_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/whole"
)

// skipIfShort skips a long story with -short.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("the story runs only without -short")
	}
}

// replyTo sends a command whose words are separated by spaces, and returns the reply or the error as text. An error keeps the
// connection open. If the connection fails, the text is empty.
func replyTo(c *whole.Cluster, client *whole.Client, command string) string {
	conn, err := client.Conn()
	var reply any
	if err == nil {
		words := strings.Fields(command)
		args := make([]any, len(words)-1)
		for i, word := range words[1:] {
			args[i] = word
		}
		reply, err = conn.Do(words[0], args...)
	}
	text := whole.Text(reply)
	if reply == nil && err != nil {
		client.Close()
		text = ""
	}
	c.Recordf("at %s: %s -> %.200s (%v)", client.Node(), command, text, err)
	return text
}

// expectReply fails the story unless the reply to a command is want, or begins with the words of want.
func expectReply(c *whole.Cluster, client *whole.Client, want, command string) {
	if got := replyTo(c, client, command); !beginsWith(got, want) {
		c.Failf("%s at %s has returned %q, want %q", command, client.Node(), got, want)
	}
}

func beginsWith(reply, words string) bool {
	rest, found := strings.CutPrefix(reply, words)
	return found && (rest == "" || strings.ContainsAny(rest[:1], " ,:;."))
}

// failUnless returns an error for Cluster.Await unless ok is true.
func failUnless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
