# Run by `make golangci`. The rules of the house that these linters do not
# know are in tool/lint.
version: "2"
run:
  build-tags: [blackbox]
linters:
  default: none
  enable: [depguard, errcheck, forbidigo, govet, staticcheck, unused, ineffassign, errorlint, revive, unconvert, nolintlint]
  settings:
    # The places of the main libraries, and of the store. A pkg is a prefix, unless it ends in $.
    # `make lint` applies these rules to old lines too.
    depguard:
      rules:
        store:
          list-mode: lax
          files:
            - "${base-path}/{cluster,server}/**"
            - "!$test"
          deny:
            - {pkg: github.com/rondokv/rondo/engine$, desc: the disk is behind the interface cluster.Store}
        product:
          list-mode: lax
          files:
            - "$all"
            - "!$test"
            - "!${base-path}/{test,tool}/**"
          deny:
            - {pkg: github.com/anishathalye/porcupine, desc: it is for tests only}
            - {pkg: github.com/gomodule/redigo, desc: it is for tests only}
            - {pkg: github.com/redis/rueidis, desc: it is for tests only}
            - {pkg: pgregory.net/rapid, desc: it is for tests only}
        pebble:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/{engine,backup,migrate/ledger,test}/**"
          deny:
            - {pkg: github.com/cockroachdb/pebble, desc: use package engine}
        memberlist:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/{cluster/member/gossip,test/whole}/**"
          deny:
            - {pkg: github.com/hashicorp/memberlist, desc: use package cluster/member/gossip}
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
            - "!${base-path}/{backup/repository,objectstore,test}/**"
          deny:
            - {pkg: github.com/minio/minio-go, desc: use package objectstore}
        go-redis:
          list-mode: lax
          files:
            - "$all"
            - "!${base-path}/{bench,embedded,migrate,test}/**"
            - "!$test"
          deny:
            - {pkg: github.com/redis/go-redis, desc: a node is no Redis client}
    forbidigo:
      forbid:
        - pattern: ^(os\.(Create|CreateTemp|OpenFile|WriteFile|Rename|Remove|RemoveAll|Mkdir|MkdirAll|MkdirTemp|Link|Symlink|Truncate)|disk\.(Replace|ReplaceWithMode|WriteJSON))$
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
      - {linters: [forbidigo], path-except: '^(engine|cluster|server|node|admin/(adminhttp|backuprunner))/'}
      - {linters: [forbidigo], path: '_test\.go$'}
formatters:
  enable: [gofmt]
