package recipes

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/reconcile"
)

// transferNaively takes the money from one account, and gives it to the other.
func transferNaively(ctx context.Context, c *client.Client, from, to string, amount int64, think func()) error {
	if _, err := c.Add(ctx, "balance/"+from, -amount); err != nil {
		return err
	}
	think()
	_, err := c.Add(ctx, "balance/"+to, amount)
	return err
}

// open opens an account. Balances must never be evicted.
func open(ctx context.Context, c *client.Client, account string) error {
	_, err := c.Set(ctx, "balance/"+account, []byte("0"), client.Protected(), client.IfAbsent())
	return err
}

// transfer moves money once, however often it is called with the same id. It also records a ledger entry.
func transfer(ctx context.Context, c *client.Client, id, from, to string, amount int64) error {
	entry := fmt.Sprintf("%s %s %d", from, to, amount)
	_, err := c.Once(ctx, "transfers", id, 30*24*time.Hour, client.Txn{Then: []client.Op{
		client.AddOp("balance/"+from, -amount, client.IfPresent()),
		client.AddOp("balance/"+to, amount, client.IfPresent()),
		client.SetOp("entry/"+id, []byte(entry), client.Protected()),
	}})
	return err
}

// sum adds up all accounts, as they are at one instant.
func sum(ctx context.Context, c *client.Client, accounts []string) (total int64, err error) {
	var read client.Txn
	for _, account := range accounts {
		read.Then = append(read.Then, client.GetOp("balance/"+account))
	}
	res, err := c.Txn(ctx, read)
	for _, answer := range res.Results {
		balance, bad := strconv.ParseInt(string(answer.Value.Bytes), 10, 64)
		if bad != nil {
			return 0, bad
		}
		total += balance
	}
	return total, err
}

// entries adds up the ledger entries, as a list that the balances must equal.
func entries(ctx context.Context, c *client.Client) iter.Seq2[reconcile.Record, error] {
	return func(yield func(reconcile.Record, error) bool) {
		totals := map[string]int64{}
		for e, err := range c.Scan(ctx, "entry/", client.WithValues()) {
			var from, to string
			var amount int64
			if err == nil {
				_, err = fmt.Sscan(string(e.Bytes), &from, &to, &amount)
			}
			if err != nil {
				yield(reconcile.Record{}, err)
				return
			}
			totals[from] -= amount
			totals[to] += amount
		}
		for account, total := range totals {
			if !yield(reconcile.Record{Key: "balance/" + account, Value: strconv.AppendInt(nil, total, 10)}, nil) {
				return
			}
		}
	}
}

func TestLedger(t *testing.T) {
	k := newKitchen(t)
	accounts := []string{"ann", "bob", "shop", "bank"}
	for _, account := range accounts {
		k.must(open(t.Context(), k.c, account))
	}
	dying, die := context.WithCancel(t.Context())
	if err := transferNaively(dying, k.c, "ann", "bob", 5, die); err == nil {
		t.Error("the usual code has done both steps")
	}
	if total, err := sum(t.Context(), k.c, accounts); total != -5 || err != nil {
		t.Errorf("the usual code has lost %d, %v; want -5", total, err)
	}
	_, err := k.c.Add(t.Context(), "balance/ann", 5)
	k.must(err)

	k.nodes.LoseAnswers(37)
	const workers, transfers = 8, 20
	together(workers+1, func(worker int, _ func()) {
		for i := range transfers {
			if worker == workers { // looks at the sum while the others transfer
				if total, err := sum(t.Context(), k.c, accounts); err == nil && total != 0 {
					t.Errorf("the sum is %d", total)
				}
				continue
			}
			from := rand.IntN(len(accounts))
			to := (from + 1 + rand.IntN(len(accounts)-1)) % len(accounts)
			id, amount := fmt.Sprint(worker, ".", i), rand.Int64N(100)
			dying, die := context.WithCancel(t.Context())
			go die() // at any moment
			_ = transfer(dying, k.c, id, accounts[from], accounts[to], amount)
			err := client.ErrUnknownOutcome
			for errors.Is(err, client.ErrUnknownOutcome) || errors.Is(err, client.ErrUnavailable) { // somebody repeats it
				err = transfer(t.Context(), k.c, id, accounts[from], accounts[to], amount)
			}
			if err != nil {
				t.Error(err)
			}
		}
	})
	k.nodes.Intercept(nil)
	audit := reconcile.Comparison{Client: k.c, Prefix: "balance/"}
	for d, err := range audit.Differences(t.Context(), entries(t.Context(), k.c)) {
		t.Errorf("balance and entries differ: %s %s, %s and %s, %v", d.Kind, strings.TrimPrefix(d.Key, "balance/"), d.Here, d.There, err)
	}
	written := 0
	for _, err := range k.c.Scan(t.Context(), "entry/") {
		k.must(err)
		written++
	}
	if written != workers*transfers || audit.Here != int64(len(accounts)) {
		t.Errorf("%d transfers in %d accounts were written down, want %d in %d", written, audit.Here, workers*transfers, len(accounts))
	}
}
