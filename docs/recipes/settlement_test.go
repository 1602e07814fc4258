package recipes

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/queue"
	"github.com/ringraft/ringraft/reconcile"
)

// settleNaively looks whether we have all payments of the file.
func settleNaively(ctx context.Context, c *client.Client, day, file string) (missing []string, err error) {
	for line := range strings.Lines(file) {
		id, _, _ := strings.Cut(line, ",")
		found, err := c.Exists(ctx, "pay/"+day+"/"+id)
		if err != nil {
			return nil, err
		}
		if !found && id != "payment" {
			missing = append(missing, id)
		}
	}
	return missing, nil
}

// settle compares the payments of a day with the file of the payment service. Each difference becomes a job.
func settle(ctx context.Context, c *client.Client, day string, file io.Reader) (differences int, err error) {
	format := reconcile.Format{
		Key: "payment", Prefix: "pay/" + day + "/",
		Fields: []reconcile.Field{{Here: "amount", There: "gross"}},
	}
	comparison := reconcile.Comparison{Client: c, Prefix: format.Prefix}
	return reconcile.Open(ctx, queue.New(c, "differences"), "settlement", "accounting",
		comparison.WithCSV(ctx, file, format), func(reconcile.Difference) error { return nil })
}

func TestSettlement(t *testing.T) {
	k := newKitchen(t)
	k.set("pay/12-23/ch_1", `{"amount":12.5}`)
	k.set("pay/12-23/ch_2", `{"amount":3}`) // the file has another amount
	k.set("pay/12-23/ch_3", `{"amount":7}`) // the file does not have it: the customer has not paid
	file := "payment,gross\nch_1,12.50\nch_1,12.50\nch_2,4.00\n"
	if missing, err := settleNaively(t.Context(), k.c, "12-23", file); len(missing) > 0 || err != nil {
		t.Errorf("the usual code has found %v, %v", missing, err)
	}
	for night, want := range []int{3, 0} { // the second time, all of them are known
		if n, err := settle(t.Context(), k.c, "12-23", strings.NewReader(file)); n != want || err != nil {
			t.Errorf("night %d: %d new differences, %v; want %d", night+1, n, err, want)
		}
	}
	var found []string
	for j, err := range queue.New(k.c, "differences").Jobs(t.Context(), queue.StateReady) {
		k.must(err)
		var job reconcile.Job
		k.must(json.Unmarshal(j.Body, &job))
		found = append(found, strings.TrimPrefix(job.Difference.Key, "pay/12-23/")+" "+string(job.Difference.Kind))
	}
	slices.Sort(found)
	if want := []string{"ch_1 repeated", "ch_2 different", "ch_3 missing there"}; !slices.Equal(found, want) {
		t.Errorf("the jobs are %q, want %q", found, want)
	}
}
