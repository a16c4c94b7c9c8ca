package siblings

import "math/big"

// Cart is a set of numbered items. Its value in the store is a bitmap, so that thousands of items stay small. The zero Cart is empty.
type Cart struct{ bits big.Int }

// Merge returns the union of the carts that these values hold.
func Merge(values ...string) *Cart {
	var all, one Cart
	for _, v := range values {
		all.bits.Or(&all.bits, one.bits.SetBytes([]byte(v)))
	}
	return &all
}

// Add puts an item into the cart, and returns the cart.
func (c *Cart) Add(item int) *Cart {
	c.bits.SetBit(&c.bits, item, 1)
	return c
}

// Value returns the cart as it is stored.
func (c *Cart) Value() string { return string(c.bits.Bytes()) }

// Without returns the items that the other cart lacks.
func (c *Cart) Without(other *Cart) (items []int) {
	for i := range c.bits.BitLen() {
		if c.bits.Bit(i) > other.bits.Bit(i) {
			items = append(items, i)
		}
	}
	return items
}

// Items returns all items.
func (c *Cart) Items() []int { return c.Without(new(Cart)) }
