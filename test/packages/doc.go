// Package packages tests the files in deploy/ by using them. "make test-packages" runs it, as root. With -short it only reads the files.
//
// The test builds the packages, and a clean Debian with debootstrap. Then it moves into namespaces of its own, where it has no network
// and cannot leave a process or a mount behind:
//
//   - The .deb and the .rpm are installed, run, upgraded and removed in that Debian, which systemd-nspawn boots.
//   - The binaries of the .tar.gz and of "go install" serve a ring. That of the other architecture runs under qemu-user.
//   - The compose file runs with its own commands, variables and mounts. Docker Compose reads the file, and the test plays the
//     container engine and DNS.
//   - The image runs with the commands, health checks and volumes of Redis's image, on the same engine.
//   - Helm renders the chart. Package kubernetes runs it.
//
// Variables:
//
//	PACKAGES_ROOT    where the clean Debian is kept between runs (bin/debian)
//	PACKAGES_MIRROR  its source (the mirror in this machine's configuration of apt)
//	PACKAGES_DIST    where the packages are kept; they are built only if it does not exist (a temporary directory)
//	UPGRADE_FROM     the binary of the last release (built from the git history)
//	PACKAGES_BINARY  a rondo binary for the containers; nothing is built then, so add -run 'Chart|Compose|Image'
package packages
