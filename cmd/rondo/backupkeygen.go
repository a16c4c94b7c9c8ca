package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/backup/encryption"
)

func newBackupKeygen(p process) *cobra.Command {
	return &cobra.Command{
		Use:   "keygen <file>",
		Short: "Make a key for encrypted backups",
		Long: `Write a new private key to a file, and print its public key. Put the public key into the setting
backup.public-keys of all nodes. To read a backup, name the file in backup.key-file.`,
		Example: "  rondo backup keygen backup.key",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			public, err := encryption.CreateKeyFile(args[0])
			if err != nil {
				return err
			}
			_, _ = fmt.Fprintf(p.err, "Keep a copy of %s in a safe place: backups cannot be read without it.\n"+
				"Set backup.public-keys on all nodes to:\n", args[0]) // only advice
			_, err = fmt.Fprintln(p.out, public)
			return err
		},
	}
}
