# The .deb and the .rpm. ./build runs nfpm in a directory with the files of the .tar.gz in tree/, and this directory as package/.
name: rondo
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: database
priority: optional
maintainer: ${MAINTAINER}
license: Apache-2.0
description: |-
  leaderless, replicated key-value store that speaks the Redis protocol
  Rondo keeps each key on several nodes and on disk. It serves Redis clients,
  with or without cluster support. This package has the server, the admin
  commands and a systemd unit.

contents:
- {src: tree/bin/rondo, dst: /usr/bin/rondo}
- {src: package/rondo.service, dst: /usr/lib/systemd/system/rondo.service, file_info: {mode: 0644}}

# CONFIG REWRITE replaces rondo.yml, so the node owns the directory. systemd reads the variables as root, so they are elsewhere.
- {dst: /etc/rondo, type: dir, file_info: {owner: rondo, group: rondo, mode: 0750}}
- {src: package/rondo.yml, dst: /etc/rondo/rondo.yml, type: config|noreplace, file_info: {owner: rondo, group: rondo, mode: 0640}}
- {src: package/rondo.env, dst: /etc/default/rondo, type: config|noreplace, file_info: {mode: 0600}}
- {src: package/needrestart.conf, dst: /etc/needrestart/conf.d/rondo.conf, type: config|noreplace, file_info: {mode: 0644}}

- {src: tree/share/man/man1/*, dst: /usr/share/man/man1/}
- {src: tree/share/bash-completion/completions/rondo, dst: /usr/share/bash-completion/completions/rondo}
- {src: tree/share/fish/vendor_completions.d/rondo.fish, dst: /usr/share/fish/vendor_completions.d/rondo.fish}
- {src: tree/share/zsh/site-functions/_rondo, dst: /usr/share/zsh/vendor-completions/_rondo, packager: deb}
- {src: tree/share/zsh/site-functions/_rondo, dst: /usr/share/zsh/site-functions/_rondo, packager: rpm}
- {src: tree/share/rondo, dst: /usr/share/rondo, type: tree}

- {src: package/copyright, dst: /usr/share/doc/rondo/copyright, packager: deb, file_info: {mode: 0644}}
- {src: changelog.gz, dst: /usr/share/doc/rondo/changelog.gz, packager: deb}
- {src: tree/share/doc/rondo/THIRD-PARTY-LICENSES, dst: /usr/share/doc/rondo/THIRD-PARTY-LICENSES, packager: deb}
- {src: tree/share/doc/rondo/LICENSE, dst: /usr/share/doc/rondo/LICENSE, packager: deb}
- {src: package/lintian-overrides, dst: /usr/share/lintian/overrides/rondo, packager: deb, file_info: {mode: 0644}}
- {dst: /usr/share/licenses/rondo, type: dir, packager: rpm}
- {src: tree/share/doc/rondo/LICENSE, dst: /usr/share/licenses/rondo/LICENSE, type: license, packager: rpm}
- {src: tree/share/doc/rondo/THIRD-PARTY-LICENSES, dst: /usr/share/licenses/rondo/THIRD-PARTY-LICENSES, type: license, packager: rpm}

scripts:
  preinstall: package/preinstall
  postinstall: package/postinstall
  preremove: package/preremove
  postremove: package/postremove

deb:
  predepends: [passwd]
rpm:
  buildhost: localhost
overrides:
  deb:
    recommends: [ca-certificates]
    suggests: [redis-tools]
  rpm:
    depends: [/usr/sbin/useradd]
    recommends: [ca-certificates]
