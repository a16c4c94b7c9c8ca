package script

import "testing"

func TestConfined(t *testing.T) {
	for source, want := range map[string]bool{
		`return 1`: true,
		`local n = redis.call('incr', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], 1000) end return n`: true,
		`local call, key = redis.pcall, KEYS[1] local same = key return call('hset', same, unpack(ARGV))`:        true,
		`for i = 1, #KEYS do redis.call('del', KEYS[i], KEYS[1]) end return redis.status_reply('OK')`:            true,
		`redis.call('mset', KEYS[1], 1, KEYS[2], 2) redis.call('publish', ARGV[1], redis.call('time')[1])`:       true,

		`return redis.call('get', 'k')`:                                       false,
		`return redis.call('get', KEYS[1] .. ':x')`:                           false,
		`return redis.call(ARGV[1], KEYS[1])`:                                 false,
		`return redis.call('rename', KEYS[1], ARGV[1])`:                       false,
		`return redis.call('rename', unpack(ARGV))`:                           false,
		`return redis.call('mset', KEYS[1], unpack(ARGV))`:                    false,
		`return redis.call('del', KEYS[1], 'k')`:                              false,
		`return redis.call('sort', KEYS[1], 'by', 'w*')`:                      false,
		`return redis.call('zunionstore', KEYS[1], 1, 'k')`:                   false,
		`return redis.call('object', 'encoding', 'k')`:                        false,
		`return redis.call('move', KEYS[1], 1)`:                               false,
		`redis.call('select', 1) return redis.call('get', KEYS[1])`:           false,
		`return redis.call('set', KEYS[1], redis.call('get', 'k'))`:           false,
		`local k = KEYS[1] k = 'k' return redis.call('get', k)`:               false,
		`KEYS[1] = 'k' return redis.call('get', KEYS[1])`:                     false,
		`table.insert(KEYS, 1, 'k') return redis.call('get', KEYS[1])`:        false,
		`local KEYS = {'k'} return redis.call('get', KEYS[1])`:                false,
		`return pcall(redis.call, 'get', 'k')`:                                false,
		`local call = redis.call return pcall(call, 'get', 'k')`:              false,
		`local r = redis return r.call('get', 'k')`:                           false,
		`return redis['ca' .. 'll']('get', 'k')`:                              false,
		`return _G.redis.call('get', 'k')`:                                    false,
		`return loadstring(ARGV[1])()`:                                        false,
		`local function f(k) return {redis.call('get', k)} end return f('k')`: false,
		`repeat until redis.call('get', 'k')`:                                 false,
	} {
		if got := confined(source); got != want {
			t.Errorf("%s: confined is %v", source, got)
		}
	}
}
