// Package siblings tests keys with the rule `conflict: siblings` on clusters of real nodes. Its Client and Cart also serve TestCarts of
// package chaos, which needs a real split. `make siblings` runs the tests of both packages.
//
// TestWriters has many clients read, merge and write one key, while its primary is killed and restarted. It is the only test here with a
// short form.
//
// The other tests give keys three siblings each, and keep a context that covers two of them. After an event, such as a repair or a restore,
// GETCTX must show the same three values, and a write with the context must replace exactly those two.
//
//	WRITERS   clients of TestWriters (1000; 100 with -short)
package siblings
