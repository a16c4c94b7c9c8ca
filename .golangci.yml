# Run by `make golangci`. The rules of the house that these linters do not
# know are in internal/tool/lint.
version: "2"
run:
  build-tags: [blackbox]
linters:
  default: none
  enable: [errcheck, govet, staticcheck, unused, ineffassign, errorlint, revive, unconvert, nolintlint]
  settings:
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
formatters:
  enable: [gofmt]
