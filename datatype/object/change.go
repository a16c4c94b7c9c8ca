package object

// ElementChange is one version of an element in place of another, by their hashes; 0 for none.
type ElementChange struct {
	Sub      []byte
	Was, Now uint64
}

// Changes returns what has changed among the elements since the view was loaded, in order. REQUIRES: Track was set then.
func (k *KeyState) Changes() []ElementChange { return k.changes }

// Sum returns the XOR of the hashes of all elements that the key's clear does not cover, dead ones included that are not forgotten.
func (k *KeyState) Sum() (sum uint64) {
	for i := range k.Row.Summaries {
		s := k.Row.Summaries[i].shown(k.Clear)
		sum ^= k.digest(&s)
	}
	return sum
}

// HashOf returns what an element in the view has in Sum; 0 for none.
func (k *KeyState) HashOf(sub []byte) uint64 {
	i, ok := k.FindElement(sub)
	if !ok || k.Elements[i].Row.IsZero() || k.Elements[i].Row.gone(k.Forgotten) || !k.Clear.Before(k.Elements[i].Row.Stamp) {
		return 0
	}
	return k.Secret.hashElement(sub, &k.Elements[i].Row, k.Clear)
}
