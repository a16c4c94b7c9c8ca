package main

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"
	"go.mongodb.org/mongo-driver/v2/mongo/writeconcern"

	"github.com/rondokv/rondo/bench/rival"
)

const replicaSet = "peers"

func mongoSystem(tools string) system {
	program := filepath.Join(tools, "mongodb/bin/mongod")
	start := func(ctx context.Context, c *rival.Cluster) (rival.Store, error) {
		for _, host := range rival.Hosts() {
			// A busy machine makes many operations slow. Logging them would cost CPU time.
			err := c.Spawn(host, program, "--bind_ip", host, "--port", strconv.Itoa(c.Port), "--nounixsocket", "--dbpath", ".", "--replSet", replicaSet,
				"--wiredTigerCacheSizeGB", "1", "--quiet", "--slowms", "100000", "--setParameter", "diagnosticDataCollectionEnabled=false")
			if err != nil {
				return nil, err
			}
		}
		if err := initiateReplicaSet(ctx, c); err != nil {
			return nil, err
		}
		client, err := connectMongo(c, options.Client().SetHosts(rival.Addrs(c.Port)).SetReplicaSet(replicaSet).
			SetWriteConcern(writeconcern.Majority()).SetReadConcern(readconcern.Majority()))
		if err != nil {
			return nil, err
		}
		db := client.Database("peers")
		onAllReplicas := mongoStore{db.Collection("kv", options.Collection().SetWriteConcern(&writeconcern.WriteConcern{W: 3}))}
		return mongoStore{db.Collection("kv")}, c.Await(ctx, func(ctx context.Context) error { return onAllReplicas.Set(ctx, "ready", nil) })
	}
	return system{rival.System{Name: "mongodb", Title: "MongoDB", WarmUp: shortWarmUp, Start: start}, []string{program}}
}

func connectMongo(c *rival.Cluster, o *options.ClientOptions) (*mongo.Client, error) {
	client, err := mongo.Connect(o)
	if err != nil {
		return nil, err
	}
	c.OnStop(func() {
		ended, cancel := context.WithCancel(context.Background())
		cancel() // so that Disconnect does not wait for a dead server
		_ = client.Disconnect(ended)
	})
	return client, nil
}

func initiateReplicaSet(ctx context.Context, c *rival.Cluster) error {
	addrs := rival.Addrs(c.Port)
	first, err := connectMongo(c, options.Client().SetHosts(addrs[:1]).SetDirect(true))
	if err != nil {
		return err
	}
	var members bson.A
	for i, addr := range addrs {
		members = append(members, bson.M{"_id": i, "host": addr})
	}
	// By default, a majority write waits for the disks. No other system here does.
	config := bson.M{"_id": replicaSet, "members": members, "writeConcernMajorityJournalDefault": false}
	return c.Await(ctx, func(ctx context.Context) error {
		const alreadyInitialized = 23 // by an attempt that timed out
		err := first.Database("admin").RunCommand(ctx, bson.M{"replSetInitiate": config}).Err()
		if refusal, ok := errors.AsType[mongo.CommandError](err); ok && refusal.Code == alreadyInitialized {
			return nil
		}
		return err
	})
}

type mongoStore struct{ collection *mongo.Collection }

func (m mongoStore) Get(ctx context.Context, key string) ([]byte, error) {
	var document struct{ V []byte }
	err := m.collection.FindOne(ctx, bson.M{"_id": key}).Decode(&document)
	if errors.Is(err, mongo.ErrNoDocuments) {
		return nil, nil
	}
	return document.V, err
}

func (m mongoStore) Set(ctx context.Context, key string, value []byte) error {
	_, err := m.collection.ReplaceOne(ctx, bson.M{"_id": key}, bson.M{"v": value}, options.Replace().SetUpsert(true))
	return err
}

func (m mongoStore) Increment(ctx context.Context, key string) (int64, error) {
	var document struct{ N int64 }
	o := options.FindOneAndUpdate().SetUpsert(true).SetReturnDocument(options.After)
	err := m.collection.FindOneAndUpdate(ctx, bson.M{"_id": key}, bson.M{"$inc": bson.M{"n": 1}}, o).Decode(&document)
	return document.N, err
}

func (m mongoStore) Leader(ctx context.Context) (string, error) {
	var hello struct{ Primary string }
	err := m.collection.Database().RunCommand(ctx, bson.M{"hello": 1}).Decode(&hello)
	host, _, _ := strings.Cut(hello.Primary, ":")
	return host, err
}

func (m mongoStore) Version(ctx context.Context) (string, error) {
	var build struct {
		Version string
		Debug   bool
	}
	err := m.collection.Database().RunCommand(ctx, bson.M{"buildInfo": 1}).Decode(&build)
	if build.Debug {
		return "", errors.New("this MongoDB is a debug build, which is slower; install a release build")
	}
	return "MongoDB " + build.Version, err
}
