package server

import "github.com/rondokv/rondo/server/script"

// SyncOldLibraries gets the function libraries in sync with a node of a version without a catalog. ask sends a message to that node's
// server. After nil, both nodes have the later set of libraries.
func SyncOldLibraries(libraries *script.Libraries, ask func(message []byte) ([]byte, error)) error {
	theirs, err := ask([]byte{askedLibrarySet})
	if err != nil {
		return err
	}
	ours := libraries.ExportSet()
	if script.SetStamp(ours) <= script.SetStamp(theirs) {
		return libraries.ImportSet(theirs)
	}
	_, err = ask(append([]byte{toldLibrarySet}, ours...))
	return err
}
