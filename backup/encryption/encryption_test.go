package encryption

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newKey(t *testing.T) (public, file string) {
	file = filepath.Join(t.TempDir(), "key")
	return must(CreateKeyFile(file)), file
}

func TestSizeIsKnownInAdvance(t *testing.T) {
	a, _ := newKey(t)
	b, file := newKey(t)
	public, private := must(ParsePublicKeys([]string{a, b})), must(ReadKeyFile(file))
	for _, size := range []int{0, 1, chunkBytes - 1, chunkBytes, chunkBytes + 1, 3 * chunkBytes} {
		plain := bytes.Repeat([]byte{7}, size)
		stored := must(public.EncryptBytes(plain))
		if want := public.Size(int64(size)); int64(len(stored)) != want {
			t.Errorf("%d bytes became %d; want %d", size, len(stored), want)
		}
		if !bytes.Equal(must(io.ReadAll(private.Decrypt(bytes.NewReader(stored)))), plain) {
			t.Errorf("%d bytes are not read back", size)
		}
	}
}

func TestFailedDownloadIsNoDamage(t *testing.T) {
	key, file := newKey(t)
	stored, private := must(must(ParsePublicKeys([]string{key})).EncryptBytes([]byte("text"))), must(ReadKeyFile(file))
	for i := range stored {
		changed := bytes.Clone(stored)
		changed[i] ^= 1
		for r, want := range map[io.Reader]error{
			bytes.NewReader(changed):    ErrUnreadable,
			bytes.NewReader(stored[:i]): ErrUnreadable,

			io.MultiReader(bytes.NewReader(stored[:i]), iotest.ErrReader(io.ErrUnexpectedEOF)): io.ErrUnexpectedEOF,
		} {
			if _, err := io.ReadAll(private.Decrypt(r)); !errors.Is(err, want) {
				t.Fatalf("at byte %d: %v; want %v", i, err, want)
			}
		}
	}
}

func TestKeyFile(t *testing.T) {
	public, file := newKey(t)
	text := string(must(os.ReadFile(file)))
	if _, err := CreateKeyFile(file); err == nil || string(must(os.ReadFile(file))) != text || must(os.Stat(file)).Mode() != 0o600 {
		t.Errorf("the file is replaced, or not private: %v", err)
	}
	for content, valid := range map[string]bool{
		"\ufeff" + strings.ReplaceAll(text, "\n", " \r\n"): true, strings.TrimSpace(text): true, text + text: true,
		"": false, public: false, text[:len(text)-2]: false,
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		k, err := ReadKeyFile(file)
		if valid != (err == nil) || valid && k.Public[0] != public || !valid && strings.Contains(err.Error(), text[len(text)-20:][:10]) {
			t.Errorf("%q: %v", content, err)
		}
	}
}
