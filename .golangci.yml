# Run by `make golangci`. The rules of the house that these linters do not
# know are in internal/tool/lint.
version: "2"
run:
  build-tags: [blackbox]
linters:
  default: none
  enable: [depguard, errcheck, forbidigo, govet, staticcheck, unused, ineffassign, errorlint, revive, unconvert, nolintlint]
  settings:
    # The layers of docs/architecture.md, and the places of the main libraries. A pkg is a prefix, unless it ends in $.
    # Tests may import any package of this module. `make golangci` applies these rules to old lines too.
    depguard:
      rules:
        layers:
          list-mode: lax
          files:
            - "${base-path}/{conf,resp,engine,cluster,server}/**"
            - "${base-path}/internal/{datatype,machine,route,sickness,stdx}/**"
            - "${base-path}/internal/{outbox,tier}/*.go"
            - "!${base-path}/server/internal/servertest/**"
            - "!$test"
          allow:
            - github.com/rondokv/rondo/internal/datatype/
            - github.com/rondokv/rondo/internal/machine/
            - github.com/rondokv/rondo/internal/outbox$
            - github.com/rondokv/rondo/internal/outbox/feed$ # for the simulator
            - github.com/rondokv/rondo/internal/route
            - github.com/rondokv/rondo/internal/sickness
            - github.com/rondokv/rondo/internal/stdx/
            - github.com/rondokv/rondo/internal/tier$
          deny:
            - {pkg: github.com/rondokv/rondo/bench, desc: it is built on the core}
            - {pkg: github.com/rondokv/rondo/cmd, desc: it is built on the core}
            - {pkg: github.com/rondokv/rondo/embedded, desc: it is built on the core}
            - {pkg: github.com/rondokv/rondo/internal/, desc: it is built on the core}
        stdx:
          list-mode: lax
          files:
            - "${base-path}/internal/stdx/**"
            - "!$test"
          allow: [github.com/rondokv/rondo/internal/stdx/]
          deny:
            - {pkg: github.com/rondokv/rondo/, desc: stdx extends the standard library and knows nothing of Rondo}
        below-server:
          list-mode: lax
          files:
            - "${base-path}/{conf,resp,engine,cluster}/**"
            - "${base-path}/internal/{datatype,machine,route,sickness,tier}/**"
            - "!${base-path}/cluster/sim/**"
            - "!$test"
          deny:
            - {pkg: github.com/rondokv/rondo/server, desc: the server is the top layer}
        simulator:
          list-mode: lax
          files:
            - "${base-path}/cluster/sim/**"
          allow: [github.com/rondokv/rondo/server/causal, github.com/rondokv/rondo/server/command]
          deny:
            - {pkg: github.com/rondokv/rondo/server, desc: the simulator runs only the pure packages of the server}
        below-cluster:
          list-mode: lax
          files:
            - "${base-path}/{conf,resp,engine}/**"
            - "!$test"
          allow: [github.com/rondokv/rondo/cluster/codec]
          deny:
            - {pkg: github.com/rondokv/rondo/cluster, desc: the cluster is a higher layer}
        below-protocol:
          list-mode: lax
          files:
            - "${base-path}/{engine,cluster}/**"
            - "!${base-path}/cluster/sim/**"
            - "!$test"
          deny:
            - {pkg: github.com/rondokv/rondo/resp, desc: only the server speaks the Redis protocol}
        assembly:
          list-mode: lax
          files:
            - "${base-path}/{resp,engine,cluster,server}/**"
            - "!$test"
          deny:
            - {pkg: github.com/rondokv/rondo/conf, desc: settings arrive as options from internal/node}
            - {pkg: github.com/rondokv/rondo/engine$, desc: the disk is behind the interface cluster.Store}
        product:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!${base-path}/{cluster/sim,engine/enginetest,internal/test,internal/tool,server/internal/servertest}/**"
          deny:
            - {pkg: github.com/rondokv/rondo/cluster/sim, desc: it is for tests only}
            - {pkg: github.com/rondokv/rondo/engine/enginetest, desc: it is for tests only}
            - {pkg: github.com/rondokv/rondo/engine/memstore, desc: it is for tests only}
            - {pkg: github.com/rondokv/rondo/internal/test/, desc: it is for tests only}
            - {pkg: github.com/rondokv/rondo/server/internal/servertest, desc: it is for tests only}
            - {pkg: github.com/anishathalye/porcupine, desc: it is for tests only}
            - {pkg: github.com/gomodule/redigo, desc: it is for tests only}
            - {pkg: github.com/redis/rueidis, desc: it is for tests only}
            - {pkg: pgregory.net/rapid, desc: it is for tests only}
        pebble:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/{engine,internal/backup,internal/migrate/ledger,internal/test,internal/tier}/**"
          deny:
            - {pkg: github.com/cockroachdb/pebble, desc: use package engine}
        memberlist:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/{cluster/gossip,internal/test/whole}/**"
          deny:
            - {pkg: github.com/hashicorp/memberlist, desc: use package cluster/gossip}
        redcon:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/server/conn/**"
          deny:
            - {pkg: github.com/tidwall/redcon, desc: use packages server/conn and resp}
        viper:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/conf/**"
          deny:
            - {pkg: github.com/spf13/viper, desc: use package conf}
        cobra:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/cmd/**"
          deny:
            - {pkg: github.com/spf13/cobra, desc: the command line is in cmd/rondo}
        minio:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/internal/{backup/repository,objectstore,test}/**"
          deny:
            - {pkg: github.com/minio/minio-go, desc: use package internal/objectstore}
        go-redis:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/{bench,embedded,internal/migrate,internal/test}/**"
            - "!$test"
          deny:
            - {pkg: github.com/redis/go-redis, desc: a node is no Redis client}
    forbidigo:
      forbid:
        - pattern: ^(os\.(Create|CreateTemp|OpenFile|WriteFile|Rename|Remove|RemoveAll|Mkdir|MkdirAll|MkdirTemp|Link|Symlink|Truncate)|statefile\.(Replace|ReplaceWithMode|Write))$
          msg: the path may lead to another disk by now; use the store's file system, or engine.DirOf
    revive:
      rules:
        - name: exported
        - name: package-comments
        - name: indent-error-flow
        - name: superfluous-else
        - name: unreachable-code
        - name: range
        - name: receiver-naming
        - name: context-as-argument
        - name: error-return
        - name: error-naming
        - name: increment-decrement
        - name: blank-imports
        - name: dot-imports
    staticcheck:
      # Names and comments are the house's business; texts of RESP errors begin as Redis writes them.
      checks: [all, -ST1000, -ST1005, -QF1001, -QF1008]
  exclusions:
    generated: strict
    presets: [std-error-handling]
    rules:
      # Only the packages of a running node. Package backup gets its paths from engine.DirOf.
      - {linters: [forbidigo], path-except: '^(engine|cluster|server|internal/(node|tier|outbox|admin/adminhttp))/'}
      - {linters: [forbidigo], path: '_test\.go$'}
formatters:
  enable: [gofmt]
