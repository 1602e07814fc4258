package script

import "testing"

// BenchmarkScripts measures the evaluator and its libraries, on a host that answers at once.
func BenchmarkScripts(b *testing.B) {
	for _, c := range []struct{ name, text string }{
		{"arithmetic", `local n = 0 for i = 1, 1000 do n = (n + i * 3) % 1000 end return n`},
		{"calls", `local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(14)`},
		{"tables", `local t, n = {}, 0 for i = 1, 200 do t[#t + 1] = {id = i} end for _, v in ipairs(t) do n = n + v.id end return n`},
		{"strings", `local n = 0 for i = 1, 200 do n = n + #(("job:" .. i):match("%d+") .. string.sub("abcdef", 2, 4)) end return n`},
		{"job", `local call = redis.call
			local function key(id) return "bull:mails:" .. id end
			local options = cmsgpack.unpack(cmsgpack.pack({attempts = 3, delay = 0, name = "mail", keep = {count = 100}}))
			for id = 1, 15 do
				if call("HGET", key(id), "lock") == "token" then call("HSET", key(id), "attempts", options.attempts + 1) end
			end
			return cjson.encode(options)`},
	} {
		b.Run(c.name, func(b *testing.B) {
			s, err := compile(c.text)
			if err != nil {
				b.Fatal(err)
			}
			p := NewPool()
			b.ReportAllocs()
			for b.Loop() {
				answer, err := p.Run(b.Context(), s, Invocation{}, constant{reply: "$5\r\ntoken\r\n"})
				if _, failed := answer.(Failure); failed || err != nil {
					b.Fatal(answer, err)
				}
			}
		})
	}
}
