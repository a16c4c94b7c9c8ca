package script_test

import (
	"strconv"
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

// bitmapPrelude names two bitmaps of 1,400 pages. A page begins with a number of its own, except that every seventh page is not stored.
const bitmapPrelude = `
	local function number(k, page) return page % 7 == 3 and 0 or k * 10000 + page end
	local function get(k, page) return redis.call('bitfield', KEYS[k], 'get', 'u16', page * 8192)[1] end
	local function check(pages)
		for i = 0, pages - 1 do
			local page = i * 13 % 1400
			for k = 1, 2 do
				assert(get(k, page) == number(k, page), 'number of page ' .. page)
				assert(redis.call('getbit', KEYS[k], page * 8192 + 15) == number(k, page) % 2, 'bit of page ' .. page)
			end
		end
	end `

func evalOnBitmaps(c *servertest.Client, want, source string) {
	c.Want(want, "EVAL", bitmapPrelude+source, "2", "{b}1", "{b}2")
}

func TestScriptReadsScatteredPages(t *testing.T) {
	t.Parallel()
	test := func(c *servertest.Client) {
		for from := 1350; from >= 0; from -= 50 {
			evalOnBitmaps(c, ":1", "local from = "+strconv.Itoa(from)+`
				for page = from, from + 49 do for k = 1, 2 do
					if number(k, page) > 0 then
						redis.call('setrange', KEYS[k], page * 1024, struct.pack('>H', number(k, page)) .. ('\0'):rep(1022))
					end
				end end return 1`)
		}
		// All pages together are above the limit of loaded rows.
		evalOnBitmaps(c, ":1", "check(1400) return 1")
		// Two pages at once, a write to a page that was not kept, and reads after that write.
		evalOnBitmaps(c, ":11002", "check(300) return redis.call('bitfield', KEYS[1], 'get', 'u24', 1002 * 8192 - 8)[1]")
		evalOnBitmaps(c, ":11003", `check(300) get(1, 1002) redis.call('setbit', KEYS[1], 1002 * 8192 + 15, 1)
			get(2, 1003) return get(1, 1002)`)
		c.Want("[:11003]", "BITFIELD", "{b}1", "GET", "u16", strconv.Itoa(1002*8192))
		// The pages of a replaced string exist only in the draft.
		evalOnBitmaps(c, ":257", `check(300) redis.call('set', KEYS[2], ('\1'):rep(20000)) redis.call('setbit', KEYS[2], 1400 * 8192, 1)
			return get(2, 1002) + get(2, 5)`)
	}
	servertest.RunVirtual(t, "standalone", func(t *testing.T) {
		test(servertest.NewServer(t, scriptMemory(256<<10)).DialForward())
	})
	servertest.RunVirtual(t, "cluster", func(t *testing.T) {
		c := servertest.NewCluster(t, 3, 3, scriptMemory(256<<10)).Settled().Dial(0)
		c.Want("OK", "CONSISTENCY", "WRITE", "ALL")
		test(c)
	})
}
