package fronts

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
)

// attack is what hostile clients do to a node: they send bytes to one of its ports, read no
// answer, and hang up after a while.
type attack struct {
	port  func(n *livecluster.Node) string
	conns int // at the same time
	says  []byte
}

const mib = 1 << 20

// bigKey holds a value of 1 MiB, so that short requests have long answers.
const bigKey = "big"

// attacks are all that is known to have killed a node, filled its memory, or kept others
// out, by names.
func attacks() map[string]attack {
	resp := func(n *livecluster.Node) string { return n.RESP }
	web := func(n *livecluster.Node) string { return n.HTTP }
	native := func(n *livecluster.Node) string { return n.Native }
	peer := func(n *livecluster.Node) string { return n.Peer }
	big := strings.Repeat("x", 16*mib)
	readers := 20 // of a long answer at once
	if *siegeFlag > 0 {
		readers = 200
	}
	return map[string]attack{
		"idle Redis connections":          {resp, 200, nil},
		"a pipeline of long answers":      {resp, 3, bytes.Repeat(redis.Command("GET", bigKey), 2000)},
		"a pipeline of short answers":     {resp, 3, bytes.Repeat(redis.Command("GET", "none"), 200_000)},
		"a transaction of long answers":   {resp, 1, transactionOf(1, append([]string{"MGET"}, repeated(bigKey, 1500)...)...)},
		"a transaction of long writes":    {resp, 1, transactionOf(4000, "SETRANGE", "long", "1048500", "x")},
		"a transaction that is not ended": {resp, 8, append(redis.Command("MULTI"), bytes.Repeat(redis.Command("SET", "k", big), 3)...)},
		"a script with a long answer":     {resp, 2, redis.Command("EVAL", `local t = {} for i = 1, 7000 do t[i] = "big" end return #redis.call("MGET", unpack(t))`, "0")},
		"a script without an end":         {resp, 2, redis.Command("EVAL", "while true do end", "0")},
		"a script that takes memory":      {resp, 2, redis.Command("EVAL", `local t = {} for i = 1, 1e9 do t[i] = string.rep("x", 1e6) .. i end`, "0")},
		"a long pattern":                  {resp, 2, redis.Command("KEYS", "*["+big[:4_000_000]+"]")},
		"a pattern of stars":              {resp, 2, redis.Command("KEYS", strings.Repeat("*a", 2000)+"b")},
		"a long name":                     {resp, 4, redis.Command("CLIENT", "SETNAME", big)},
		"half a command":                  {resp, 16, []byte("*2\r\n$3\r\nGET\r\n$16000000\r\n" + big[:15_000_000])},
		"a web page at the Redis port":    {resp, 2, []byte("POST / HTTP/1.1\r\nHost: localhost\r\n\r\nSET big stolen\r\n")},
		"long answers at once":            {web, readers, []byte("GET /" + bigKey + " HTTP/1.1\r\nHost: localhost\r\n\r\n")},
		"announced bodies":                {web, 64, []byte("PUT /a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 33554431\r\n\r\nx")},
		"unfinished bodies":               {web, 300, []byte("PUT /a HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")},
		"unfinished headers":              {web, 300, []byte("GET /a HTTP/1.1\r\nHost: localhost\r\nX-Slow: ")},
		"millions of unknown fields":      {web, 1, webRequest("POST", "/-/get", unknownFields(2_000_000))},
		"deep JSON":                       {web, 1, webRequest("POST", "/-/transactions", strings.Repeat(`{"then":[`, 1_000_000))},
		"sessions that nobody uses":       {native, 1, openedSessions(3000)},
		"long native requests":            {native, 4, nativeRequests(16, op.Request{Op: op.Set{Key: []byte("k"), Value: []byte(big[:mib])}})},
		"a user with many passwords":      {resp, 1, redis.Command(append([]string{"ACL", "SETUSER", "u"}, append(repeated(">a long password", 100_000), "nonsense")...)...)},
		"many who wait for changes":       {native, 4, nativeRequests(16_000, op.Request{Op: op.Follow{Prefix: true, From: op.Cursor{Index: 1 << 40}, Limit: 1, Wait: op.MaxWait}})},
		"a long queue for a lock":         {native, 1, nativeRequests(2000, op.Request{Op: lockop.Acquire{Name: []byte("l"), Units: 1, Of: 1, TTL: 60_000, Wait: true}})},
		"streams that nobody reads":       {web, 40, []byte("GET /-/watch?prefix= HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")},
		"long lists of empty elements":    {resp, 2, slices.Concat(redis.Command("DEL", "long list"), redis.Command(append([]string{"RPUSH", "long list"}, make([]string, 60_000)...)...), bytes.Repeat(redis.Command("LRANGE", "long list", "0", "-1"), 100))},
		"searches of long lists":          {resp, 2, bytes.Repeat(redis.Command("LREM", "long list", "0", "none"), 1000)},
		"subscribers that read nothing":   {resp, 10, redis.Command("SUBSCRIBE", "news")},
		"long messages":                   {resp, 1, bytes.Repeat(redis.Command("PUBLISH", "news", big[:mib]), 100)},
		"many patterns":                   {resp, 2, redis.Command(append([]string{"PSUBSCRIBE"}, names("*b", 20_000)...)...)},
		"messages that no pattern likes":  {resp, 2, bytes.Repeat(redis.Command("PUBLISH", big[:4000], "x"), 2000)},
		"clients that wait for elements":  {resp, 40, redis.Command(append(append([]string{"BLPOP"}, names("queue:", 256)...), "0")...)},
		"strangers with long frames":      {peer, 12, append(peerHello(), binary.LittleEndian.AppendUint32(nil, 64*mib)...)},
		"garbage at the peer port":        {peer, 8, []byte(big[:mib])},
	}
}

// begin carries the attack out. The function that it returns hangs up. What the node
// refuses to take is its good right.
func (a attack) begin(n *livecluster.Node) (hangUp func()) {
	var held []net.Conn
	var writers sync.WaitGroup
	for range a.conns {
		conn, err := net.DialTimeout("tcp", a.port(n), time.Second)
		if err != nil {
			continue
		}
		held = append(held, conn)
		writers.Go(func() { _, _ = conn.Write(a.says) })
	}
	return func() {
		for _, conn := range held {
			conn.Close()
		}
		writers.Wait()
	}
}

func transactionOf(times int, command ...string) []byte {
	b := append(redis.Command("MULTI"), bytes.Repeat(redis.Command(command...), times)...)
	return append(b, redis.Command("EXEC")...)
}

func repeated(s string, times int) []string {
	list := make([]string, times)
	for i := range list {
		list[i] = s
	}
	return list
}

// names returns so many texts that begin alike.
func names(begin string, count int) []string {
	list := make([]string, count)
	for i := range list {
		list[i] = fmt.Sprint(begin, i)
	}
	return list
}

func webRequest(method, path, document string) []byte {
	return fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", method, path, len(document), document)
}

func unknownFields(count int) string {
	var b strings.Builder
	b.WriteString("{")
	for i := range count {
		fmt.Fprintf(&b, `"%08x":1,`, i)
	}
	b.WriteString(`"last":1}`)
	return b.String()
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// nativeRequests returns so many frames of one request, see docs/native/protocol.md.
func nativeRequests(count int, req op.Request) []byte {
	var b []byte
	body := req.AppendTo(nil)
	for i := range count {
		head := binary.BigEndian.AppendUint32([]byte{1, 1, 0, 0}, uint32(i+1))
		sum := crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, body)
		b = binary.BigEndian.AppendUint32(b, uint32(len(head)+4+len(body)))
		b = binary.BigEndian.AppendUint32(append(b, head...), sum)
		b = append(b, body...)
	}
	return b
}

func openedSessions(count int) []byte {
	return nativeRequests(count, op.Request{Op: op.OpenSession{TTL: op.MaxSessionTTL}})
}

// peerHello introduces a node that belongs to no cluster.
func peerHello() []byte {
	who := append([]byte{1}, make([]byte, 9)...)
	who = append(who, "\x00\x01x\x01y\x01\x00\x00"...)
	b := binary.LittleEndian.AppendUint32([]byte("ringpeer\x03\x00"), uint32(len(who)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(who, castagnoli))
	return append(b, who...)
}

// TestAttacksAreWellFormed, so that a node refuses them for what they ask, not for how.
func TestAttacksAreWellFormed(t *testing.T) {
	t.Parallel()
	for name, frames := range map[string][]byte{"sessions": openedSessions(2), "requests": nativeRequests(2, op.Request{Op: op.Get{Key: []byte("k")}})} {
		for len(frames) > 0 {
			size := 4 + int(binary.BigEndian.Uint32(frames))
			if _, err := opcodec.DecodeRequest(frames[16:size]); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			frames = frames[size:]
		}
	}
}
