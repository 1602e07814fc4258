package raftfsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestEntriesKeepTheirResultsUntilTheSettingLikeRedis(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	list := func(key, name string) string {
		res := readInLog(t, f, key, name)
		a, _ := res.Elements()
		return string(bytes.Join(a.List, []byte(" ")))
	}
	for _, like := range []bool{false, true} {
		k := fmt.Sprint(like)
		Do(t, f, 1, groupop.Configure{Settings: op.GroupSettings{MaxBytes: 1 << 30, Epoch: f.Stats().Settings.Epoch + 1, Corrected: true, LikeRedis: like}})
		const fields = "hset a 1 b 2 c 3 d 4 e 5"
		Do(t, f, 1, Element(k+"h", fields), Element(k+"s", "sadd 5 3 10 1 7"), Element(k+"z", "zadd 1 a 2 b"), Set(k, "abcd"))
		Do(t, f, 1, txnop.Prepare{Attempt: AttemptOf(k[0], 1), Ops: []op.Op{Element(k+"t", fields)}}, txnop.Finish{Attempt: AttemptOf(k[0], 1), Commit: true})
		for what, holds := range map[string]bool{
			"order of fields":  list(k+"h", "hvals") == "1 2 3 4 5",
			"in a transaction": list(k+"t", "hvals") == "1 2 3 4 5",
			"order of numbers": list(k+"s", "smembers") == "1 3 5 7 10",
			"lexical range":    Do(t, f, 1, Element(k+"z", "zremrangebylex [a [z"))[0].Number == 2,
			"range of bits":    readInLog(t, f, k, "bitcount -6 -7").Number == 0,
		} {
			if holds != like {
				t.Errorf("%s as in Redis: %v, want %v", what, holds, like)
			}
		}
	}
	Do(t, f, 1, Element("falseh", "hset f 6"), Element("falseh", "hdel a"))
	if got := slices.Sorted(strings.FieldsSeq(list("falseh", "hvals"))); fmt.Sprint(got) != "[2 3 4 5 6]" {
		t.Errorf("an older hash has %s, want 2 to 6", got)
	}
}
