apiVersion: v2
name: rondo
description: A cluster of Rondo, the leaderless store that speaks the Redis protocol
version: 0.10.0
kubeVersion: ">=1.28.0-0"
