// Package cli is what the commands of Rondo's programs share: the process with its signals and exit status, the settings of this
// machine's node, progress lines, tables and the flag --at.
//
// It defines no command. Package help has the help texts and explains mistakes.
package cli
