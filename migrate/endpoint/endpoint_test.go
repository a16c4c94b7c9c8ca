package endpoint

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

func TestURLsAreReadAsRedisCliReadsThem(t *testing.T) {
	for _, c := range []struct{ url, flag, addr, user, password string }{
		{url: "redis://h", addr: "h:6379"},
		{url: " H:7000\r\n", addr: "H:7000"},
		{url: "REDIS://[::1]:1/0", addr: "[::1]:1"},
		{url: "valkey://app:s%2Fx@h/", addr: "h:6379", user: "app", password: "s/x"},
		{url: "redis://app:p@ss@h", addr: "h:6379", user: "app", password: "p@ss"},
		{url: "redis://secret@h", addr: "h:6379", password: "secret"},
		{url: "rediss://:secret@h", flag: "other", addr: "h:6379", password: "secret"},
		{url: "redis://app@h", flag: "secret", addr: "h:6379", user: "app", password: "secret"},
	} {
		e, err := Parse(c.url, Options{Password: c.flag})
		if err != nil || e.Addr != c.addr || e.User != c.user || e.Password != c.password {
			t.Errorf("%q: %q, %q, %q, %v", c.url, e.Addr, e.User, e.Password, err)
		}
		if strings.Contains(e.String(), "@") || strings.HasPrefix(e.String(), "rediss") != strings.HasPrefix(c.url, "rediss") {
			t.Errorf("%q is shown as %s", c.url, e)
		}
	}
}

func TestBadURLIsRefusedWithoutItsPassword(t *testing.T) {
	for url, want := range map[string]string{
		"redis://u:hunter2/x@h":     "%2F",
		"redis://u:123/hunter2@h":   "%2F",
		"redis://u:1#hunter2@h":     "%23",
		"redis://u:hunter2@h/3":     "all databases",
		"redis://u:hunter2@h?ssl=1": "options in the URL",
		"http://u:hunter2@h":        "redis://",
	} {
		if _, err := Parse(url, Options{}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", url, err)
		}
	}
	if _, err := Parse("redis://h", Options{CA: "ca.pem"}); err == nil {
		t.Error("a plain URL with a TLS flag would send the password in the clear")
	}
}

func TestCommandsOfARefusedConnectionHaveAnError(t *testing.T) {
	o := options(Endpoint{}, 3)
	o.Dialer = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() { // ends when the client closes the connection
			for request := make([]byte, 1024); ; {
				if _, err := server.Read(request); err != nil {
					return
				}
				_, _ = io.WriteString(server, "-ERR DB index is out of range\r\n")
			}
		}()
		return client, nil
	}
	c := redis.NewClient(o)
	defer c.Close()
	pipeline := c.Pipeline()
	incr := pipeline.Do(t.Context(), "INCR", "k")
	if Exec(t.Context(), pipeline); incr.Err() == nil {
		t.Fatal("a command that was never sent looks as if it had run")
	}
}
