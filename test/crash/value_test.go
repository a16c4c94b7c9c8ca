package crash

import "testing"

func TestValueNamesItsOperation(t *testing.T) {
	v := Value("key", 77)
	if seq, ok := Parse("key", v); !ok || seq != 77 {
		t.Errorf("Parse = %d, %v", seq, ok)
	}
	for at := range v {
		bad := append([]byte(nil), v...)
		bad[at] ^= 1
		if seq, ok := Parse("key", bad); ok {
			t.Fatalf("byte %d changed and taken for operation %d", at, seq)
		}
	}
	if _, ok := Parse("kez", v); ok {
		t.Error("the value of another key was taken")
	}
}
