package embedded_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/embedded"
)

// The second node finds the data of the first in the directory.
func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "rondo")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	settings := map[string]string{"requirepass": "secret", "operation-timeout": "1m"}
	for range 2 {
		node, err := embedded.Start(ctx, embedded.Config{Dir: dir, Settings: settings})
		if err != nil {
			log.Fatal(err)
		}
		client := redis.NewClient(&redis.Options{Addr: node.Addr(), Password: "secret", ReadTimeout: -1})
		fmt.Println(client.Incr(ctx, "starts"))
		client.Close()
		if err := node.Close(); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// incr starts: 1
	// incr starts: 2
}

// A program learns that its node has stopped by itself, and why.
func ExampleNode_Done() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "rondo")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	node, err := embedded.Start(ctx, embedded.Config{Dir: dir})
	if err != nil {
		log.Fatal(err)
	}

	client := redis.NewClient(&redis.Options{Addr: node.Addr(), MaxRetries: -1, ReadTimeout: -1})
	defer client.Close()
	client.Shutdown(ctx)

	<-node.Done()
	fmt.Println("failure:", node.Close())
	// Output: failure: <nil>
}
